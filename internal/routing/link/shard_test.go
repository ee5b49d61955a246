package link

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// excepting is a gateway that records which session each push excludes.
type excepting struct {
	*sockets
	but chan wire.SessionID
}

func (e excepting) PushEncoded(_ []parley.UserID, but wire.SessionID, _ []byte) error {
	e.but <- but
	return nil
}

// The gateways' numbers have the same low byte, and their sessions the same ID.
func TestMoreThan255Gateways(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		const id = wire.SessionID(0xab000000) << 32
		c := newLeaders(t)
		first := c.elect((*leader).succeed)
		var gateways []excepting
		var ann parley.Identity
		for _, number := range []int{256, 512, clusterPortsMax - 255} {
			under(&first.hub.mu, func() int { first.hub.last = number - 1; return 0 })
			l, g := NewUplink(c.dial, UplinkOptions{Hold: time.Hour, Logger: quiet}), excepting{newSockets(), make(chan wire.SessionID, 1)}
			l.Start(g)
			t.Cleanup(func() { _ = l.Close() })
			ann = enter(t, l, id, "ann")
			l.Submit(id, ann, []*wire.Request{ack(1)})
			testenv.Eventually(t, "the reply", func() bool { return under(&g.mu, func() bool { return len(g.replies[id]) == 1 }) })
			gateways = append(gateways, g)
			enter(t, l, session|1, "ann")
		}
		testenv.Eventually(t, "all sessions", func() bool { return len(first.hub.Sessions(ann.User, nil)) == 2*len(gateways) })
		all := first.hub.Sessions(ann.User, nil)
		slices.Reverse(all)
		first.hub.Hint(all, &wire.ServerMessage{Typing: &wire.Typing{}})
		first.hub.Push([]parley.UserID{ann.User}, first.await(3)[1].session, &wire.ServerMessage{Message: &wire.Message{}})
		first.hub.Flush()
		for i, g := range gateways {
			if but := <-g.but; but != []wire.SessionID{0, id, 0}[i] {
				t.Errorf("gateway %d excludes session %x", i, but)
			}
			if hints := under(&g.mu, func() int { return g.hints[id] + g.hints[session|1] }); hints != 2 {
				t.Errorf("gateway %d has %d hints", i, hints)
			}
		}
	})
}
