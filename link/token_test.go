package link

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestEndRevokedTokens(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		hub := c.elect((*leader).succeed).hub
		l, s := c.gateway(UplinkOptions{})
		ann, bob := enter(t, l, session, "ann"), enter(t, l, session|1, "bob")
		testenv.Eventually(t, "both sessions", func() bool { return hub.Online(ann.User, 0) && hub.Online(bob.User, 0) })
		for _, u := range []parley.UserID{bob.User, ann.User} { // frames arrive in order
			hub.EndRevokedTokens(u, func(token [16]byte) bool { return token == tokenid.Of("ann") })
		}
		testenv.Eventually(t, "the end of the session", func() bool {
			return under(&s.mu, func() bool { return s.ended[session] == wire.CloseRevoked })
		})
		if n := under(&s.mu, func() int { return len(s.ended) }); n != 1 {
			t.Errorf("%d sessions were closed", n)
		}
	})
}
