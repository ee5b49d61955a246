package notify

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/expiring"
)

// slot is where a user's devices show the notification of a conversation.
type slot struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// display is what the planner knows of a slot.
type display struct {
	seq     parley.Seq // of the newest message that was notified; 0 if that is not known
	thread  parley.Seq // its root, if it is a thread-only reply
	muted   bool       // it was sent in spite of a mute, which therefore does not clear it
	visible bool       // its notification has not been cleared
	known   bool       // false for a slot that was never set, or was forgotten
}

// shownMax limits each generation of shown.
const shownMax = 200_000

// shown remembers which message the latest notifications are about, so that none is repeated or
// cleared twice. It forgets the older half when it is full.
type shown struct {
	slots expiring.Generations[slot, display]
	// since is when the planner started or last forgot. In a conversation that began later, a slot
	// that is not known is empty.
	since time.Time
}

func (s *shown) get(at slot) display { return s.slots.Get(at) }

func (s *shown) set(at slot, d display, now time.Time) {
	s.slots.Delete(at)
	if s.slots.Young() >= shownMax && s.slots.Rotate() {
		s.since = now
	}
	d.known = true
	s.slots.Set(at, d)
}
