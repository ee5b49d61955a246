package rules

import (
	"time"

	"github.com/parleychat/parley"
)

// Waiting is the one definition of what waits for a member of a conversation. Notifications, their clearing,
// reminders and the badge's total all use it.
type Waiting struct {
	Read    parley.Seq // the timeline waits after it
	Threads []parley.UnreadThread
}

// Waiting returns what waits for a member who does not block the peer.
func (m Member) Waiting() Waiting {
	return Waiting{Read: max(m.Read(), m.Newest().From-1), Threads: m.UnreadThreads()}
}

// Has reports whether another user's message waits, if it still exists. thread is the result of WaitsIn.
func (w Waiting) Has(thread, seq parley.Seq) bool {
	if thread == 0 {
		return seq > w.Read
	}
	i, ok := unreadThreads(w.Threads).find(thread)
	return ok && w.Threads[i].First <= seq
}

// First returns a sequence before which nothing waits.
func (w Waiting) First() parley.Seq {
	first := w.Read + 1
	for _, t := range w.Threads {
		first = min(first, t.First)
	}
	return first
}

// UnreadReplies counts the messages that wait in threads. The unread count has all others.
func UnreadReplies(threads []parley.UnreadThread) (n uint64) {
	for _, t := range threads {
		n += uint64(t.Count)
	}
	return n
}

// WaitsIn returns the root of a thread-only reply, and 0 for a message that waits in the timeline.
func WaitsIn(x *parley.Extras) parley.Seq {
	if x.ThreadOnly {
		return x.Thread
	}
	return 0
}

// Alerts reports whether a waiting message causes notifications and reminders. An import from before oldest does not.
func Alerts(m *parley.Message, oldest time.Time) bool {
	// The amendment distinguishes a streamed reply that was finished without text from a message that has only metadata.
	failed := m.Failed || (m.Kind == parley.KindText && len(m.Body) == 0 && len(m.Media) == 0 && m.Amended.Version != 0)
	recent := m.Imported.IsZero() || m.Imported.After(oldest)
	return m.Kind.Counts() && recent && !failed && !m.Deleted && !m.Quiet && !m.Silent && !m.Streaming
}

// MentionedIn returns the messages that UnreadMentions counts.
func (m Member) MentionedIn() (seqs []parley.Seq) {
	for b := m.mentioned(); len(b) > 0; b = b[mentionSize:] {
		seqs = append(seqs, parley.Seq(u40(b)))
	}
	for _, x := range m.ThreadMentions() {
		seqs = append(seqs, x.Seq)
	}
	return seqs
}
