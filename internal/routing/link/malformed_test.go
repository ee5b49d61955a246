package link

import (
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// An older gateway passes on a request that it does not know without checking its shape.
func TestMalformedRequestClosesOnlyItsSession(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		c.elect((*leader).succeed)
		l, s := c.gateway(UplinkOptions{})
		ann, bob := enter(t, l, session, "ann"), enter(t, l, session|1, "bob")
		l.Submit(session, ann, []*wire.Request{{Id: 1, Annotate: &wire.Annotate{Conversation: []byte("short")}}})
		l.Submit(session|1, bob, []*wire.Request{{Id: 1, Devices: &wire.ListDevices{}}})
		testenv.Eventually(t, "the other session's reply", func() bool {
			return under(&s.mu, func() bool { return len(s.replies[session|1]) == 1 })
		})
		links := l.Stats().Links
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.ended) != 1 || s.ended[session] != wire.CloseBadMessage || links != 1 {
			t.Errorf("the closed sessions are %v, and the gateway has needed %d links", s.ended, links)
		}
	})
}
