//go:build !race

package leader

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// What a device that comes back costs for each conversation: a page of it, from the heads and
// from a segment.
func BenchmarkHistory(b *testing.B) {
	h := open(b, Options{}, chat.Options{}, "ann", "ben")
	c := h.direct(0, "ben")
	for i := range chat.PageMax {
		h.say(0, c, uint32(i+1), fmt.Sprintf("message %d of some length, as people write them to each other all day", i))
	}
	for _, from := range []string{"head", "segment"} {
		for _, messages := range []uint32{5, chat.PageMax} {
			j := &work.Job{Who: h.users[1], Request: &wire.Request{History: &wire.History{Conversation: c, Backward: true, Limit: messages}}}
			b.Run(fmt.Sprintf("%s/%d", from, messages), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					m, err := h.router.requests.Handle(b.Context(), j)
					if err != nil || len(m.Page.Items) != int(messages) {
						b.Fatal(m, err)
					}
				}
			})
		}
		if err := h.service.Engine().Checkpoint(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
