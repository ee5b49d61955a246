package gateway

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestOtherWritesGoAheadOfALargeCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour, Pollers: 1})
		var viewers []*fake
		var room []parley.UserID
		for i := range 2*crowdSlice + 1 {
			name := fmt.Sprint("viewer ", i)
			viewers, room = append(viewers, connect(t, s, name, wire.Binary, time.Time{})), append(room, user(name))
		}
		ann := connect(t, s, "ann", wire.Binary, time.Time{})
		synctest.Wait()
		last := viewers[len(viewers)-1]

		wake := s.lanes[0].flusher.wake.Swap(nil) // the test takes the poller's turns
		s.Push(room, 0, message(1))
		s.lanes[0].flusher.flush()
		s.Push(room, 0, message(2))
		s.Push([]parley.UserID{user("ann")}, 0, message(1))
		s.lanes[0].flusher.flush()
		if direct, crowd := ann.got(), last.got(); len(direct) != 1 || len(crowd) != 0 {
			t.Errorf("after two turns Ann has %v and the last viewer %v; want only Ann's message", direct, crowd)
		}

		s.lanes[0].flusher.start(*wake)
		time.Sleep(crowdEvery)
		synctest.Wait()
		for i, v := range viewers {
			if got := v.got(); len(got) != 2 || got[0].Message.GetSeq() != 1 || got[1].Message.GetSeq() != 2 {
				t.Errorf("viewer %d got %v, want messages 1 and 2", i, got)
			}
		}
		closeFake(t, s, b, append(viewers, ann)...)
	})
}
