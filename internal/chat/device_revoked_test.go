package chat

import (
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// numberedDevice returns a device with a token of its own.
func numberedDevice(n int, expires time.Time) Device {
	d := phone(byte(n), expires)
	d.ID[14], d.Token[14] = byte(n>>8), byte(n>>8)
	return d
}

func TestRevocationAfterManyOthers(t *testing.T) {
	const hour, year = time.Hour, 365 * 24 * time.Hour
	for _, c := range []struct {
		name           string
		rules          int
		own, others    time.Duration // the lifetimes of the tokens
		earlier, later int           // other revocations, two hours apart
		barred         bool
	}{
		{"the list is full", rules.Version8, hour, hour, 0, 31, true},
		{"its token has expired", rules.Version8, hour, year, 0, 32, false},
		{"it is among the newest", rules.Version8, hour, year, 32, 31, true},
		{"it is no longer among the newest", rules.Version8, hour, year, 32, 32, false},
		{"only its token is valid", rules.Version8, year, hour, 0, 300, true},
		{"all tokens are valid", rules.Version8, year, year, 0, 254, true},
		{"too many tokens are valid", rules.Version8, year, year, 0, 255, false},
		{"released rules", rules.Version7, year, hour, 0, 32, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := open(t, Options{Rules: c.rules})
			var stolen, last Device
			for n := range c.earlier + 1 + c.later {
				w.clock.pass(2 * hour)
				last = numberedDevice(n, w.clock.now().Add(c.others))
				if n == c.earlier {
					last.TokenExpires = w.clock.now().Add(c.own)
					stolen = last
				}
				ann, err := w.loginWith("ann", last)
				w.check(err)
				w.check(w.Revoke(t.Context(), ann.Identity, last.ID))
			}
			w.flush()
			w.restart()

			_, err := w.loginWith("ann", last)
			want(t, err, parley.Revoked)
			_, err = w.loginWith("ann", stolen)
			if barred := errors.Is(err, parley.Revoked); barred != c.barred || (!barred && err != nil) {
				t.Errorf("the stolen device's login: got %v, want revoked = %v", err, c.barred)
			}
		})
	}
}
