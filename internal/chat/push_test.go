package chat

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func webAddress(name string) parley.PushAddress {
	return parley.PushAddress{
		Provider: parley.WebPush,
		Address:  "https://push.example/" + name,
		P256DH:   bytes.Repeat([]byte{4}, 65),
		Auth:     bytes.Repeat([]byte{1}, 16),
	}
}

func pushDevice(n byte) Device { return Device{ID: parley.DeviceID{n}} }

// wantPushes compares a user's addresses, by the first byte of the device's ID.
func wantPushes(t *testing.T, p *PushAddresses, u Login, expected map[byte]parley.PushAddress) {
	t.Helper()
	got := map[byte]parley.PushAddress{}
	for _, target := range p.Of(u.User) {
		got[target.Device[0]] = target.PushAddress
	}
	if len(got)+len(expected) > 0 && !reflect.DeepEqual(got, expected) {
		t.Errorf("addresses = %v, want %v", got, expected)
	}
}

func TestPushAddressesAreStored(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	p, ann := OpenPushAddresses(w.Service), w.user("ann")
	if p.Any() {
		t.Error("a new store has addresses")
	}
	private := webAddress("laptop")
	private.HidePreview = true
	w.check(p.Set(ctx, ann.Identity, pushDevice(1), webAddress("replaced")))
	w.check(p.Set(ctx, ann.Identity, pushDevice(1), webAddress("phone")))
	w.check(p.Set(ctx, ann.Identity, pushDevice(2), private))
	w.check(p.Set(ctx, ann.Identity, pushDevice(3), webAddress("tablet")))
	w.check(p.Set(ctx, ann.Identity, pushDevice(3), parley.PushAddress{}))
	p.Of(ann.User)[0].Auth[0]++ // the caller's copy
	expected := map[byte]parley.PushAddress{1: webAddress("phone"), 2: private}
	wantPushes(t, p, ann, expected)

	w.flush()
	w.restart()
	p = OpenPushAddresses(w.Service)
	wantPushes(t, p, ann, expected)
	if !p.Any() || !p.holders.May(ann.User) {
		t.Error("the index lacks the stored addresses")
	}
	_, err := w.Login(ctx, parley.DefaultTenant, "ann", pushDevice(1))
	w.check(err)
	wantPushes(t, p, ann, expected)
}

func TestPushAddressHasOneOwner(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	p, ann, bob := OpenPushAddresses(w.Service), w.user("ann"), w.user("bob")
	phone := webAddress("phone")
	w.check(p.Set(ctx, ann.Identity, pushDevice(1), phone))
	w.check(p.Set(ctx, ann.Identity, pushDevice(2), phone))
	wantPushes(t, p, ann, map[byte]parley.PushAddress{2: phone})

	w.restart()
	p = OpenPushAddresses(w.Service)
	p.rebuild = 0 // the next registration rebuilds the index
	w.check(p.Set(ctx, bob.Identity, pushDevice(3), phone))
	wantPushes(t, p, ann, nil)
	wantPushes(t, p, bob, map[byte]parley.PushAddress{3: phone})

	w.check(w.Revoke(ctx, ann.Identity, pushDevice(2).ID))
	want(t, p.Set(ctx, ann.Identity, pushDevice(2), phone), parley.Revoked)
	wantPushes(t, p, bob, map[byte]parley.PushAddress{3: phone})
	w.check(p.Set(ctx, ann.Identity, pushDevice(1), phone))
	wantPushes(t, p, bob, nil)
}

func TestPushAddressEnds(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	p, ann := OpenPushAddresses(w.Service), w.user("ann")
	for i, name := range []string{"expired", "revoked", "erased"} {
		device := Device{ID: parley.DeviceID{byte(i + 1)}, Token: [16]byte{byte(i + 1)}, TokenExpires: w.clock.now().Add(time.Hour)}
		w.check(p.Set(ctx, ann.Identity, device, webAddress(name)))
	}
	expired := p.Of(ann.User)[0]
	w.check(p.Drop(ctx, ann.User, expired.Address, expired.Registered.Add(-time.Microsecond)))
	if len(p.Of(ann.User)) != 3 {
		t.Error("an address was dropped that was registered after it became invalid")
	}
	w.check(p.Drop(ctx, ann.User, expired.Address, expired.Registered))
	w.check(w.Revoke(ctx, ann.Identity, pushDevice(2).ID))
	wantPushes(t, p, ann, map[byte]parley.PushAddress{3: webAddress("erased")})
	want(t, p.Set(ctx, ann.Identity, Device{ID: parley.DeviceID{9}, Token: [16]byte{2}}, webAddress("same token")), parley.Revoked)

	w.check(w.Erase(ctx, ann.Identity, false))
	wantPushes(t, p, ann, nil)
	w.check(p.Drop(ctx, ann.User, webAddress("erased").Address, w.clock.now()))
	if p.Set(ctx, ann.Identity, pushDevice(3), webAddress("erased")) == nil {
		t.Error("an erased user registered an address")
	}
}

func TestInvalidPushAddresses(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	p, ann := OpenPushAddresses(w.Service), w.user("ann")
	for _, a := range []parley.PushAddress{
		{Provider: parley.FCM},
		{Address: "no provider"},
		{Provider: parley.FCMInstallation + 1, Address: "unknown provider"},
		{Provider: parley.FCM, Address: strings.Repeat("x", parley.PushAddressMax+1)},
		{Provider: parley.FCM, Address: strings.Repeat("x", 1<<16+1)},
		{Provider: parley.WebPush, Address: "long key", Auth: make([]byte, rules.PushKeyMax+1)},
	} {
		want(t, p.Set(ctx, ann.Identity, pushDevice(1), a), parley.BadRequest)
	}
	want(t, p.Set(ctx, ann.Identity, Device{}, webAddress("no device")), parley.BadRequest)
	w.check(p.Set(ctx, ann.Identity, Device{}, parley.PushAddress{}))
	w.check(p.Set(ctx, ann.Identity, pushDevice(1), parley.PushAddress{}))
	if p.Any() || len(w.Devices(ann.Identity)) != 1 {
		t.Errorf("refusals and removals left an address or a device: %v", w.Devices(ann.Identity))
	}
}

func TestDataOnlyNeedsRules5(t *testing.T) {
	a := parley.PushAddress{Provider: parley.FCM, Address: "phone", DataOnly: true}
	w := open(t, Options{Rules: rules.Version4})
	p, ann := OpenPushAddresses(w.Service), w.user("ann")
	body := append(rules.AppendDevice(nil, ann.User, pushDevice(1).ID), make([]byte, 16+8)...) // no token
	want(t, w.appendAccount(t.Context(), ann.Identity, rules.KindSetPush, rules.AppendPushAddress(body, &a)), parley.BadRequest)

	w.check(RaiseRules(t.Context(), w.Service, rules.Version5))
	w.check(p.Set(t.Context(), ann.Identity, pushDevice(1), a))
	w.flush()
	w.restart()
	if got := OpenPushAddresses(w.Service).Of(ann.User); len(got) != 1 || !got[0].DataOnly || got[0].HidePreview {
		t.Errorf("addresses = %+v", got)
	}
}

func TestTopicNeedsRules9(t *testing.T) {
	a := parley.PushAddress{Provider: parley.APNs, Address: "ab12", Topic: "com.example.seller"}
	w := open(t, Options{Rules: rules.Version8})
	p, ann := OpenPushAddresses(w.Service), w.user("ann")
	body := append(rules.AppendDevice(nil, ann.User, pushDevice(1).ID), make([]byte, 16+8)...) // no token
	want(t, w.appendAccount(t.Context(), ann.Identity, rules.KindSetPush, rules.AppendPushAddress(body, &a)), parley.BadRequest)

	w.check(RaiseRules(t.Context(), w.Service, rules.Version9))
	fcm := parley.PushAddress{Provider: parley.FCM, Address: "phone", Topic: a.Topic}
	want(t, p.Set(t.Context(), ann.Identity, pushDevice(2), fcm), parley.BadRequest)
	want(t, w.appendAccount(t.Context(), ann.Identity, rules.KindSetPush, rules.AppendPushAddress(body, &fcm)), parley.BadRequest)
	w.check(p.Set(t.Context(), ann.Identity, pushDevice(1), a))
	w.flush()
	w.restart()
	if got := OpenPushAddresses(w.Service).Of(ann.User); len(got) != 1 || got[0].Topic != a.Topic {
		t.Errorf("addresses = %+v", got)
	}
}
