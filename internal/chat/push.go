package chat

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// PushAddresses stores where devices receive notifications. An address belongs to the device
// that registered it last, so a phone that changes hands stops getting the former user's
// notifications. A Service must have at most one.
type PushAddresses struct {
	service *Service
	peers   *shard.Peers     // nil unless there are other shards
	setting idLocks          // by the address's digest
	holders rules.UserFilter // a filter: a user who is not in it has no address

	mu      sync.Mutex                 // guards below
	owners  map[[16]byte]parley.UserID // by digest; may still list addresses that were removed
	rebuild int                        // the size at which those are cleared out
}

// PushTarget is a device with a push address.
type PushTarget struct {
	Device parley.DeviceID
	parley.PushAddress
	Registered time.Time // last
}

// PushRegistry is what the APIs need of PushAddresses and the push providers.
type PushRegistry interface {
	// Set checks and stores a device's address, or removes it if its Provider is 0. It may
	// wait for the disk. Its error names the cause and matches a parley.Code.
	Set(ctx context.Context, by parley.Identity, d Device, a parley.PushAddress) error
	// Of returns the devices of a user that have an address.
	Of(u parley.UserID) []PushTarget
	// Offers reports whether Set accepts addresses of a provider.
	Offers(p parley.PushProvider) bool
	// WebKey returns the VAPID public key, or nil without Web Push.
	WebKey() []byte
}

// OpenPushAddresses indexes the addresses in a store.
func OpenPushAddresses(s *Service) *PushAddresses {
	p := &PushAddresses{service: s}
	p.index()
	return p
}

func (p *PushAddresses) index() {
	p.owners = make(map[[16]byte]parley.UserID)
	var users []parley.UserID
	var pushes []*rules.DevicePush
	for partition := range parley.PartitionID(p.service.engine.Partitions()) {
		users, pushes = users[:0], pushes[:0]
		p.service.engine.View(partition, func(v *engine.View) {
			v.Each(rules.TableAccount, func(k engine.Key, slot *engine.Slot) {
				for _, d := range slot.Row().(*rules.Account).Devices {
					if d.Push != nil {
						users, pushes = append(users, k.A), append(pushes, d.Push)
					}
				}
			})
		})
		for i, push := range pushes {
			p.owners[rules.PushDigest(&push.PushAddress)] = users[i]
			p.holders.Add(users[i])
		}
	}
	p.rebuild = 2*len(p.owners) + 1<<16
}

// Any reports whether some device of this shard's users may have an address.
func (p *PushAddresses) Any() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.owners) > 0
}

// Set stores a device's address, or removes it if its Provider is 0. It adds a device that
// has never connected. Of the device it uses the ID, and the token if there is one.
func (p *PushAddresses) Set(ctx context.Context, by parley.Identity, d Device, a parley.PushAddress) error {
	s := p.service
	check := rules.Decoder{Rest: rules.AppendPushAddress(nil, &a)}
	switch check.PushAddress(); {
	case a.Provider == 0 && a.Address == "" && d.ID.IsZero():
		return nil // there can be no address to remove
	case d.ID.IsZero():
		return fmt.Errorf("%w: a push address needs a device ID", parley.BadRequest)
	case max(len(a.P256DH), len(a.Auth)) > rules.PushKeyMax:
		return fmt.Errorf("%w: the keys of a push address have %d and %d bytes, the limit is %d",
			parley.BadRequest, len(a.P256DH), len(a.Auth), rules.PushKeyMax)
	case a.Topic != "" && !rules.ValidPushTopic(&a):
		return fmt.Errorf("%w: only an APNs address has a topic, of at most %d bytes", parley.BadRequest, rules.PushTopicMax)
	case len(a.Address) > parley.PushAddressMax || !check.Whole():
		return fmt.Errorf("%w: a push address needs a known provider and 1 to %d bytes", parley.BadRequest, parley.PushAddressMax)
	case a.Provider == 0:
		return s.storePush(ctx, by, &d, &a)
	}
	if err := s.admit(by, &d); err != nil {
		return err
	}
	if err := s.checkReaderPush(ctx, by, d.ID, &a); err != nil { // before the address is taken from anyone
		return err
	}
	digest := rules.PushDigest(&a)
	if p.isNew(by.User, a.Address) {
		if err := p.take(ctx, by.User, digest); err != nil {
			return err
		}
		defer func() { _ = p.take(ctx, by.User, digest) }() // again, for a user who registered it at the same time
	}
	defer p.setting.lock(ctx, digest)()
	if former := p.owner(digest); !former.IsZero() && former != by.User {
		if err := p.drop(ctx, former, digest, math.MaxInt64); err != nil {
			return err
		}
	}
	p.holders.Add(by.User)
	defer p.own(digest, by.User) // also after an error, whose outcome may be unknown
	return s.storePush(context.WithoutCancel(ctx), by, &d, &a)
}

func (p *PushAddresses) owner(digest [16]byte) parley.UserID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.owners[digest]
}

func (p *PushAddresses) own(digest [16]byte, u parley.UserID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.owners) >= p.rebuild {
		p.index()
	}
	p.owners[digest] = u
}

// Drop removes an address that its provider has reported as invalid since a time, unless
// the user has registered it again after that.
func (p *PushAddresses) Drop(ctx context.Context, u parley.UserID, address string, since time.Time) error {
	r := pushRemoval{u, rules.PushDigest(&parley.PushAddress{Address: address}), rules.Micros(since)}
	if home := p.service.place(u); !p.peers.Owns(home) {
		_, err := callDropPush.Call(ctx, p.peers, home, r)
		return err
	}
	return p.drop(ctx, u, r.Digest, r.Before)
}

func (p *PushAddresses) drop(ctx context.Context, u parley.UserID, digest [16]byte, before int64) error {
	s := p.service
	return s.append(ctx, s.place(u), s.tenant(u), rules.KindDropPush, rules.AppendU64(append(u[:], digest[:]...), uint64(before)))
}

// Of returns the devices of a user that have an address. A user who is being erased or is
// suspended has none. It reads only memory.
func (p *PushAddresses) Of(u parley.UserID) (targets []PushTarget) {
	p.service.engine.View(p.service.place(u), func(v *engine.View) {
		a := rules.AccountOf(v, u)
		for i := 0; a != nil && i < len(a.Devices); i++ {
			if d, user := &a.Devices[i], v.Find(rules.UserKey(u)).Row().(*rules.User); d.Push != nil && !user.Retired && !user.Suspended {
				targets = append(targets, PushTarget{d.ID, d.Push.CopyAddress(), rules.TimeOf(d.Push.At)})
			}
		}
	})
	return targets
}
