package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestSendAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{SessionsMax: 16})
		b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // never answered
		var all []*fake
		for _, name := range []string{"ann", "bob", "eve"} {
			all = append(all, connect(t, s, name, wire.Binary, time.Time{}))
		}
		all[0].request(send(1, 1))
		for _, want := range []int{2, 1, 0} {
			if got := s.SendAway(2); got != want {
				t.Errorf("%d sessions were sent away, want %d", got, want)
			}
		}
		synctest.Wait()
		for _, f := range all {
			if m := f.unchecked(); len(m) != 1 || m[0].GoingAway.GetRetryAfterMs() < 500 || f.closeCode() != wire.CloseGoingAway {
				t.Errorf("a session got %v and was closed with %v", m, f.closeCode())
			}
		}
		closeFake(t, s, b, all...)
	})
}
