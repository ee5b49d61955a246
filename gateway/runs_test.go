package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

func TestEachItemOfARunCounts(t *testing.T) {
	for _, p := range subprotocols {
		synctest.Test(t, func(t *testing.T) {
			s, b := newFakeServer(t, Options{Heartbeat: time.Hour, PushBytesMax: 3 * len(wire.AppendServerMessage(nil, p, message(1)))})
			b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // answered below
			f := connect(t, s, "ann", p, time.Time{})
			defer closeFake(t, s, b, f)
			f.request(send(1, 7), send(2, 7))
			var pushes []byte
			for seq := range uint64(5) {
				pushes = append(pushes, encoded(message(seq+1))...)
			}
			if err := s.PushEncoded([]parley.UserID{user("ann")}, 0, pushes); err != nil {
				t.Fatal(err)
			}
			if err := s.ReplyEncoded(f.session.id, runs.AppendReceipt(runs.AppendReceipt(nil, 1, 6, 6, 1), 2, 7, 7, 1)); err != nil {
				t.Fatal(err)
			}
			s.Flush()
			time.Sleep(checkAfter + tick)
			synctest.Wait()
			if got := f.got(); len(got) != 6 || got[2].Message.GetSeq() != 3 || got[4].ReplyTo != 2 || got[5].Check.GetPushes() != 5 {
				t.Errorf("%v: want the three pushes that fit, two receipts and a check of five; got %v", p, got)
			}
			if stats, open := s.Stats(), f.session.unanswered.Load(); stats.Pushes != 5 || stats.PushesDropped != 2 || open != 0 {
				t.Errorf("%v: %d pushes, %d dropped, %d requests unanswered", p, stats.Pushes, stats.PushesDropped, open)
			}
		})
	}
}
