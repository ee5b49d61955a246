package gateway

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestChecksAreSpreadOverTheirTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		var fakes []*fake
		for i := range 10 * sliceMin {
			name := fmt.Sprint("user ", i)
			fakes = append(fakes, connect(t, s, name, wire.Binary, time.Time{}))
			s.Push([]parley.UserID{user(name)}, 0, message(1))
		}
		s.Flush()
		synctest.Wait()
		first, most := s.Stats().Writes, uint64(0)
		for range (checkAfter + 2*tick) / time.Millisecond {
			before := s.Stats().Writes
			time.Sleep(time.Millisecond)
			synctest.Wait()
			most = max(most, s.Stats().Writes-before)
		}
		if checks := s.Stats().Writes - first; checks < uint64(len(fakes)) || most > sliceMin {
			t.Errorf("%d sessions got %d checks, up to %d at once", len(fakes), checks, most)
		}
		closeFake(t, s, b, fakes...)
	})
}

func TestQuietSessionsGetTheirCheckWithThePush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		ann, bob := connect(t, s, "ann", wire.Binary, time.Time{}), connect(t, s, "bob", wire.JSON, time.Time{})
		fakes := []*fake{ann, bob}
		for i := range eagerChecksMin {
			fakes = append(fakes, connect(t, s, fmt.Sprint("user ", i), wire.Binary, time.Time{}))
		}
		time.Sleep(tick + tick/2)
		push := func(seq uint64) {
			synctest.Wait()
			ann.got()
			bob.got()
			s.Push([]parley.UserID{user("ann"), user("bob")}, 0, message(seq))
			s.Flush()
			synctest.Wait()
		}
		push(1)
		if got, json := ann.got(), bob.got(); len(got) != 2 || got[1].Check.GetPushes() != 1 || len(json) != 1 {
			t.Fatalf("the first push came as %v, and in JSON as %v", got, json)
		}
		push(2)
		if got := ann.got(); len(got) != 1 {
			t.Fatalf("the second push came as %v", got)
		}
		time.Sleep(checkAfter + 2*tick)
		synctest.Wait()
		if got := ann.got(); len(got) == 0 || got[0].Check.GetPushes() != 2 {
			t.Errorf("then came %v, want its check", got)
		}
		closeFake(t, s, b, fakes...)
	})
}
