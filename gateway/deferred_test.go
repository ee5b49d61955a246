package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// withDeferred runs a test in both subprotocols. Its function receipts pushes some, each in a batch of its own.
func withDeferred(t *testing.T, o Options, test func(t *testing.T, s *Server, ann *fake, receipts func(int))) {
	t.Helper()
	o.Heartbeat = 24 * time.Hour
	for _, p := range []wire.Subprotocol{wire.Binary, wire.JSON} {
		synctest.Test(t, func(t *testing.T) {
			s, b := newFakeServer(t, o)
			ann := connect(t, s, "ann", p, time.Time{})
			synctest.Wait()
			test(t, s, ann, func(count int) {
				for range count {
					s.Push([]parley.UserID{user("ann")}, runs.Deferred, &wire.ServerMessage{Marks: &wire.MarksChanged{User: "bob", Read: 1}})
					s.Flush()
					synctest.Wait()
				}
			})
			closeFake(t, s, b, ann)
		})
	}
}

func TestDeferredPushesShareOneWrite(t *testing.T) {
	withDeferred(t, Options{}, func(t *testing.T, _ *Server, ann *fake, receipts func(int)) {
		for round := 1; round <= 2; round++ {
			receipts(40)
			time.Sleep(3 * time.Second)
			synctest.Wait()
			if got := ann.got(); len(withoutChecks(got)) != 40 || ann.writes-ann.pings > round {
				t.Errorf("round %d: %d messages after %d writes, want 40 receipts and their check in one more", round, len(got), ann.writes)
			}
		}
	})
}

func TestDeferredPushesKeepTheirOrder(t *testing.T) {
	strict.Test(t)
	withDeferred(t, Options{}, func(t *testing.T, s *Server, ann *fake, receipts func(int)) {
		receipts(1)
		s.Push([]parley.UserID{user("ann")}, 0, message(2))
		s.Flush()
		synctest.Wait()
		if got := ann.unchecked(); len(got) != 2 || got[0].Marks == nil || got[1].Message == nil {
			t.Errorf("got %v, want the receipt and then the message", got)
		}
	})
}

func TestDeferredPushesDoNotWaitForALateCheck(t *testing.T) {
	withDeferred(t, Options{}, func(t *testing.T, _ *Server, ann *fake, receipts func(int)) {
		ann.session.pushLost(ticks(time.Minute))
		receipts(1)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := ann.unchecked(); len(got) != 1 {
			t.Errorf("got %v after two seconds, want the receipt", got)
		}
	})
}

func TestDeferredPushesDisplaceNothing(t *testing.T) {
	for _, o := range []Options{{}, {PushBytesMax: 1 << 10}, {OutboxBytesMax: 2 << 10}} {
		withDeferred(t, o, func(t *testing.T, s *Server, ann *fake, receipts func(int)) {
			receipts(2000)
			s.Hint([]wire.SessionID{ann.session.id}, &wire.ServerMessage{Presences: &wire.Presences{}})
			if stats := s.Stats(); stats.PushesDropped != 0 || stats.HintsDropped != 0 {
				t.Errorf("%d pushes and %d hints were dropped", stats.PushesDropped, stats.HintsDropped)
			}
		})
	}
}
