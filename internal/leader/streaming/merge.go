package streaming

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/chat"
)

// The watchers of a reply get hintBurst hints at once, and then one in each hintEvery, which is as
// often as the SDKs append. The appends in between are merged.
const (
	hintBurst = 10
	hintEvery = 50 * time.Millisecond
)

// news is the text of a reply that its watchers have not been sent.
type news struct {
	id     chat.OpenReply
	offset int
	text   string
}

// takeNews returns a reply's next hint. If it is too early for one, it returns false and leaves the
// reply to hintHeld. x.mu is held.
func (x *Replies) takeNews(id chat.OpenReply, r *reply, now time.Time) (news, bool) {
	owed := max(r.rested.Sub(now), 0) + hintEvery
	if owed > hintBurst*hintEvery {
		x.held[id] = r
		x.merger.Wake()
		return news{}, false
	}
	delete(x.held, id)
	n := news{id, r.hinted, string(r.text[r.hinted:])}
	r.hinted, r.rested = len(r.text), now.Add(owed)
	return n, true
}

// hintHeld sends the hints that takeNews has held back.
func (x *Replies) hintHeld(ctx context.Context) {
	var due []news
	x.mu.Lock()
	now := time.Now()
	for id, r := range x.held {
		if !x.shown(r) {
			delete(x.held, id)
		} else if n, ok := x.takeNews(id, r, now); ok {
			due = append(due, n)
		}
	}
	x.mu.Unlock()
	for _, n := range due {
		x.hint(ctx, n.id, n.offset, n.text)
	}
}
