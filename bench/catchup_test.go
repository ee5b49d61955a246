package bench

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// TestCatchUpAfterRedundantPage checks what a user does after a history page with no new
// message. The server was killed after it pushed sequence 2 and before it acknowledged the
// user's own sequence 1. Sequence 3 was stored while the user was offline.
func TestCatchUpAfterRedundantPage(t *testing.T) {
	for _, c := range []struct {
		name    string
		receipt bool   // the receipt for sequence 1 overtakes the page; otherwise the page omits it
		pushed  uint64 // a sequence pushed after the reconnect, or 0
		pulls   int
	}{
		{name: "receipt fills the hole", receipt: true, pulls: 1},
		{name: "receipt fills the first of two holes", receipt: true, pushed: 4, pulls: 1},
		{name: "server omits the message", pulls: 0}, // asking again would never end
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRun(RunOptions{
				Scenario: Scenario{Users: 2, Connected: 1, Conversations: []Conversations{{2, 1}}, Sizes: []int{40}, Duration: time.Minute},
			})
			r.begin(0, parley.ConversationID{7}, 0)
			u, id := r.users[0], r.conversations[0].id[:]
			message := func(seq uint64, sender, number uint32) *wire.Message {
				return &wire.Message{
					Conversation: id, Seq: seq, From: r.users[sender].name(), Number: number, Kind: wire.Kind_KIND_CIPHERTEXT,
					Data: stamp{r.id, 0, sender, number, 0}.append(nil, 40, 0),
				}
			}
			u.message(message(2, 1, 1), 0)
			if c.pushed > 0 {
				u.message(message(c.pushed, 1, 3), 0)
			}
			page := &wire.Page{From: 1, To: 1, Last: max(3, c.pushed)}
			u.state(0, &wire.State{Conversation: id, Last: page.Last})
			if len(u.pulls) != 1 {
				t.Fatalf("%d history requests queued after the sync, want 1", len(u.pulls))
			}
			u.pulls = nil // the request is in flight

			if c.receipt {
				u.acknowledged(&slot{kind: slotSend, number: 1}, &wire.Sent{Seq: 1}, 0)
				page.Items = []*wire.Item{{Message: message(1, 0, 1)}}
			}
			u.page(0, page, 0)
			if len(u.pulls) != c.pulls || r.flaws.count > 0 {
				t.Errorf("%d history requests queued, want %d; the user holds %+v; violations: %q",
					len(u.pulls), c.pulls, u.places[0].held, r.flaws.first)
			}
		})
	}
}
