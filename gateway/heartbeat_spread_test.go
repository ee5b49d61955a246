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
