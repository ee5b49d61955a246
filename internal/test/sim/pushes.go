package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// pushes registers a few push addresses, which move between devices and users.
type pushes struct {
	w         *world
	addresses *chat.PushAddresses
	known     map[pushDevice]string // acknowledged; empty if the device has no address, absent if that is unknown
}

type pushDevice struct {
	user   parley.UserID
	device parley.DeviceID
}

// start compares the addresses of a node that has just been opened with those that were acknowledged.
func (p *pushes) start(node *chat.Service) error {
	p.addresses = chat.OpenPushAddresses(node)
	stored, owners := make(map[pushDevice]string), make(map[string]bool)
	for _, u := range p.w.users {
		for _, t := range p.addresses.Of(u.User) {
			if owners[t.Address] {
				return fmt.Errorf("push address %q belongs to two devices", t.Address)
			}
			if t.Topic != "" && t.Topic != "app-of-"+t.Address {
				return fmt.Errorf("push address %q has the topic %q", t.Address, t.Topic)
			}
			stored[pushDevice{u.User, t.Device}], owners[t.Address] = t.Address, true
		}
	}
	for d, address := range p.known {
		if stored[d] != address {
			return fmt.Errorf("the push addresses are %v, but %v were acknowledged", stored, p.known)
		}
	}
	return nil
}

// step registers an address, removes one, or drops one as invalid.
func (p *pushes) step(ctx context.Context) error {
	rng := p.w.rng
	by := p.w.users[rng.IntN(3)]
	d, a := pushDevice{by.User, parley.DeviceID{byte(1 + rng.IntN(2))}}, parley.PushAddress{}
	action := rng.IntN(6) // 0 removes, 1 drops
	if action > 0 {
		a = parley.PushAddress{Provider: parley.PushProvider(1 + rng.IntN(5)), Address: fmt.Sprint("address-", rng.IntN(4)), Auth: []byte{0xff}}
	}
	if a.Provider == parley.APNs && p.w.rules >= 9 {
		a.Topic = "app-of-" + a.Address
	}
	after := make(map[pushDevice]string)
	for other, address := range p.known {
		if address == a.Address && (action != 1 || other.user == by.User) {
			after[other] = ""
		}
	}
	var err error
	if action == 1 {
		err = p.addresses.Drop(ctx, by.User, a.Address, time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC))
	} else {
		after[d], err = a.Address, p.addresses.Set(ctx, by, chat.Device{ID: d.device}, a)
	}
	for changed, address := range after {
		p.known[changed] = address
		if err != nil || p.w.off {
			delete(p.known, changed)
		}
	}
	if err == nil && !p.w.off {
		p.w.figures.count("push address changes", 1)
	}
	return err
}
