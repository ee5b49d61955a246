package peer

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestHeldMessagesAreLateButNeverOvertaken(t *testing.T) {
	strict.Test(t)
	synctest.Test(t, func(t *testing.T) {
		s := &stream{limit: logQueueMax, bytes: map[shard.ID]int{}, held: map[shard.ID]held{}}
		s.timer = oneshot.New(s.release)
		sent := func(why string, want ...*replica.Message) {
			t.Helper()
			synctest.Wait()
			if got := s.take(nil); !slices.EqualFunc(got, want, func(e envelope, m *replica.Message) bool { return e.message == m }) {
				t.Errorf("%s: sent %v, want %v", why, got, want)
			}
		}
		spare, notice, prompt := &replica.Message{MayWait: true}, &replica.Message{MayWait: true, Notice: true}, &replica.Message{}
		for range 2 { // the timer works again
			s.add(0, spare)
			s.add(0, notice)
			sent("both may wait")
			s.add(0, prompt)
			sent("an append takes the held one along, and replaces the notice", spare, prompt)

			s.add(0, spare)
			s.add(0, notice)
			s.add(1, prompt)
			sent("another shard's append releases nothing", prompt)
			time.Sleep(holdMax)
			sent("the wait is limited", spare, notice)
		}
		for range writeTarget / spare.Size() {
			s.add(0, spare)
		}
		sent("so is the size", slices.Repeat([]*replica.Message{spare}, writeTarget/spare.Size())...)
	})
}
