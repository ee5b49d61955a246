package chat

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
)

// BenchmarkOpenThread reads the root, the summary and the 50 replies of a thread from segments. The replies are either
// close together, at every 20th message, or spread over the whole conversation.
func BenchmarkOpenThread(b *testing.B) {
	const replies = 50
	for _, c := range []struct{ messages, gap int }{{1000, 20}, {1_000_000, 20}, {1_000_000, 20_000}} {
		b.Run(fmt.Sprintf("messages=%d/gap=%d", c.messages, c.gap), func(b *testing.B) {
			x, outside := newBenchChat(b), (c.messages-replies*c.gap)/2
			root := parley.Seq(outside + 1)
			x.fill(outside)
			for range replies {
				x.fill(c.gap - 1)
				x.draft.Thread, x.draft.ThreadOnly = root, true
				x.fill(1)
				x.draft.Thread, x.draft.ThreadOnly = 0, false
			}
			x.fill(outside)
			all := parley.SeqRange{From: 1, To: parley.Seq(c.messages)}
			x.measure(func() {
				page, err := x.Thread(b.Context(), x.bob, x.draft.Conversation, root, all, replies, true)
				if err != nil || len(page.Replies) != replies {
					b.Fatalf("%d replies: %v", len(page.Replies), err)
				}
			})
		})
	}
}
