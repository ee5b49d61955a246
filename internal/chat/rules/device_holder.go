package rules

import "time"

// Holder says which kinds of token have used a device. The proposer stores it as the microseconds within the second of the
// token's expiry, which it moves by about a second at most. Apply treats that as any other time.
type Holder int64

// The holders. A device that an earlier release has stored counts as HeldInFull.
const (
	HeldInFull   Holder = 0 // the stored token is a full one
	HeldByReader Holder = 1 // only read-only tokens have used the device
	HeldByBoth   Holder = 2 // a full token has used the device, and the stored one is read-only
)

const secondMicros = 1_000_000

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
