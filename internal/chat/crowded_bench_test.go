package chat

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// What a device pays that learns of all conversations of a user, by pages of the sync and
// of the list. They were made in the same hour, so no line of the list tells which is newer.
func BenchmarkCrowded(b *testing.B) {
	for _, n := range []int{1_000, 3_000, 10_000} {
		w := open(b, Options{})
		ann := w.user("ann")
		for i := range n {
			id := parley.DirectConversation(0, ann.User, parley.UserID{1, byte(i), byte(i >> 8)})
			w.check(w.appendTo(b.Context(), ann.Identity, id, rules.KindCreate, rules.AppendCreate(nil, id, ann.User, parley.Direct, "", []parley.UserID{{1, byte(i), byte(i >> 8)}})))
		}
		each := func(b *testing.B) {
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/conversation")
		}
		b.Run(fmt.Sprintf("sync/%d", n), func(b *testing.B) {
			for b.Loop() {
				w.list(ann, nil, SyncMax, nil)
			}
			each(b)
		})
		b.Run(fmt.Sprintf("list/%d", n), func(b *testing.B) {
			for b.Loop() {
				var from []byte
				for more := true; more; more = from != nil {
					page, err := w.List(b.Context(), ann.Identity, from, ListMax, false)
					w.check(err)
					from = page.Cursor
				}
			}
			each(b)
		})
	}
}
