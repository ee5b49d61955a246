package rules

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Holder says which kinds of token have used a device. The proposer stores it as the microseconds within the second of the
// token's expiry, which it moves by about a second at most. Apply treats that as any other time.
type Holder int64

// The holders. A device that an earlier release has stored counts as HeldInFull.
const (
	HeldInFull   Holder = 0 // the stored token is a full one
	HeldByReader Holder = 1 // only read-only tokens have used the device
	HeldByBoth   Holder = 2 // a full token has used the device, and the stored one is read-only
)

const secondMicros = int64(time.Second / time.Microsecond)

// Expiry returns what a device with this holder stores as its token's expiry. That is never earlier.
func (h Holder) Expiry(expires time.Time) int64 {
	at := Micros(expires)
	switch {
	case h != HeldInFull:
		return (at+secondMicros-1)/secondMicros*secondMicros + int64(h)
	case holderIn(at) != HeldInFull:
		return at + int64(HeldByBoth)
	}
	return at
}

func holderIn(expiry int64) Holder {
	if h := Holder(expiry % secondMicros); h == HeldByReader || h == HeldByBoth {
		return h
	}
	return HeldInFull
}

// Holder returns which kinds of token have used the device.
func (d *AccountDevice) Holder() Holder { return holderIn(d.Expires) }

// DevicesOf returns a copy of the devices of a user whose home is in the engine, also the withdrawn ones.
func DevicesOf(e *engine.Engine, u parley.UserID) (devices []AccountDevice) {
	e.View(e.Partition(parley.DefaultTenant, u), func(v *engine.View) {
		if a := AccountOf(v, u); a != nil {
			devices = append(devices, a.Devices...)
		}
	})
	return devices
}
