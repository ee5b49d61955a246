package chat

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestWithdrawnDeviceCanReturn(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	device, pushes := phone(1, w.now().Add(time.Hour)), OpenPushAddresses(w.Service)
	device.ID = parley.DeviceID{1}
	w.keyHolder("ann", 1, 2)
	ann, err := w.loginWith("ann", device)
	w.check(err)
	w.check(pushes.Set(ctx, ann.Identity, device, webAddress("phone")))
	want(t, KeysOf(w.Service).Withdraw(ctx, ann.Identity, parley.DeviceID{}), parley.BadRequest)
	for range 2 {
		w.check(KeysOf(w.Service).Withdraw(ctx, ann.Identity, device.ID))
	}
	wantPushes(t, pushes, ann, nil)
	if list, st := w.devices(ann), KeysOf(w.Service).Status(ann.User, device.ID); len(list) > 0 || st.SignatureKey != nil {
		t.Errorf("devices %q, keys %+v", list, st)
	}
	w.restart()
	_, err = w.loginWith("ann", device)
	w.check(err)
	if again, _ := w.keyHolder("ann", 1, 0); again.status().SignatureKey == nil {
		t.Error("the device has no keys after its return")
	}
}

func TestWithdrawnDeviceCanBeRevoked(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	stolen := phone(1, w.now().Add(time.Hour))
	stolen.ID = parley.DeviceID{1}
	ann, err := w.loginWith("ann", stolen)
	w.check(err)
	w.check(KeysOf(w.Service).Withdraw(ctx, ann.Identity, stolen.ID))
	w.restart()
	if ids := KeysOf(w.Service).Withdrawn(ann.Identity); !slices.Equal(ids, []parley.DeviceID{stolen.ID}) {
		t.Errorf("withdrawn devices %v", ids)
	}
	w.check(w.Revoke(ctx, ann.Identity, stolen.ID))
	stolen.ID = parley.DeviceID{2}
	_, err = w.loginWith("ann", stolen)
	want(t, err, parley.Revoked)
}

func TestWithdrawnDeviceIsEvictedFirst(t *testing.T) {
	w := open(t, Options{})
	for n := range byte(rules.DevicesMax + 1) {
		ann, err := w.loginWith("ann", pushDevice(1+n))
		if w.check(err); n == 5 {
			w.check(KeysOf(w.Service).Withdraw(t.Context(), ann.Identity, parley.DeviceID{1 + n}))
		}
		if got := len(w.Devices(ann.Identity)); n == rules.DevicesMax && got != rules.DevicesMax {
			t.Errorf("%d devices are left", got)
		}
	}
}

func TestEvictionOrder(t *testing.T) {
	const phone, laptop, expired = 1, 2, 3
	for _, c := range []struct {
		name  string
		rules int
		keyed bool // the newcomers publish keys
		stay  []byte
	}{
		{"newcomers without keys", rules.Version5, false, []byte{phone, laptop}},
		{"newcomers with keys", rules.Version5, true, []byte{phone}},
		{"rules version 4", rules.Version4, false, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := open(t, Options{Rules: c.rules})
			ann, _ := w.keyHolder("ann", expired, 0)
			w.clock.pass(2 * packageLifetime)
			w.check(OpenPushAddresses(w.Service).Set(t.Context(), ann.Identity, pushDevice(phone), webAddress("phone")))
			w.keyHolder("ann", laptop, 0)
			w.Seen([]Seen{{ann.User, parley.DeviceID{laptop}, w.now()}})
			for n := range byte(rules.DevicesMax) {
				_, err := w.loginWith("ann", pushDevice(10+n))
				if w.check(err); c.keyed {
					w.keyHolder("ann", 10+n, 0)
				}
			}
			w.restart()
			var stay []byte
			for _, d := range w.Devices(ann.Identity) {
				if d.ID[0] < 10 {
					stay = append(stay, d.ID[0])
				}
			}
			if !slices.Equal(stay, c.stay) {
				t.Errorf("devices %v stay, want %v", stay, c.stay)
			}
		})
	}
}
