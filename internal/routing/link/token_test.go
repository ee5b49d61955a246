package link

import (
	"maps"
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

func TestResumedSessionsKeepTheirTokens(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		enter(t, l, 1<<32, "ann") // revoked before the next link
		bob, cem := enter(t, l, 1<<32|1, "bob"), enter(t, l, 1<<32|2, "cem")
		p.stop()

		o := HubOptions{TokenRevoked: func(_ parley.Identity, token [16]byte) bool { return token == tokenid.Of("ann") }}
		p = startProcess(t, path, o, nil)
		defer p.stop()
		testenv.Eventually(t, "the sessions", func() bool { return p.hub.Online(bob.User, 0) && p.hub.Online(cem.User, 0) })
		for _, who := range []parley.Identity{cem, bob} { // frames arrive in order
			p.hub.EndRevokedTokens(who.User, func(token [16]byte) bool { return token == tokenid.Of("bob") })
		}
		want := map[wire.SessionID]wire.CloseCode{1 << 32: wire.CloseRevoked, 1<<32 | 1: wire.CloseRevoked}
		testenv.Eventually(t, "the ends", func() bool { return under(&s.mu, func() bool { return maps.Equal(s.ended, want) }) })
	})
}
