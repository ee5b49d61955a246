package e2ee

import (
	"bytes"
	"math"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// A message is unseen if it was unread when this device could not read it. The read mark may pass its
// placeholder, so the status notes report it until the user has had its text, and its author's tick waits.
//
// When it arrives, the client takes over: it counts the message as unread if the read mark has passed
// it, until the application marks it as read. It can do so offline, and the worker finds out later.

// readMark returns the user's read watermark at the server. The client's may be higher, because
// the application can mark a placeholder as read before the survey has reached it.
func (w *worker) readMark() uint64 {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	return w.seen.read
}

// unread reports whether the server counts a message as unread, in the timeline or in its thread.
func (w *worker) unread(m *wire.Message) bool {
	return m.Seq > w.readMark() || slices.ContainsFunc(w.unreadThreads, func(t *wire.UnreadThread) bool {
		return m.ThreadOnly && t.Root == m.Thread && t.First <= m.Seq
	})
}

// fetchReadMark brings readMark up to date.
func (w *worker) fetchReadMark() error {
	st, err := w.fetchState()
	if temporary(err) {
		return err
	}
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	w.unreadThreads = st.GetThreads()
	w.seen.read = max(w.seen.read, st.GetRead())
	return nil
}

// markUnseen records that the user has not seen a message, unless another of their devices has shown it.
func (c *change) markUnseen(seq uint64) {
	if st := &c.state; !st.Elsewhere.has(seq) && !st.Unseen.has(seq) {
		st.Unseen, st.Untold = st.Unseen.with(span(seq, seq)), true
	}
}

// endUnseen records that messages were seen, or need not be.
func (c *change) endUnseen(seqs spans) {
	if st := &c.state; st.Unseen.intersects(seqs) {
		st.Unseen, st.Untold = st.Unseen.without(seqs).limit(spansMax), true
	}
}

// dropUnseen is endUnseen for messages that were deleted, hidden or expired.
func (w *worker) dropUnseen(gone []*wire.SeqRange) error {
	if !slices.ContainsFunc(gone, func(r *wire.SeqRange) bool { return w.state.Unseen.overlaps(r.From, r.To) }) {
		return nil
	}
	return w.update(func(c *change) error {
		for _, r := range gone {
			c.endUnseen(span(r.From, min(r.To, math.MaxInt64)))
		}
		return nil
	})
}

// seenElsewhere records what another device of the user has shown. It is kept, because the note may be read
// before the survey has found those messages, or before they are resent.
func (c *change) seenElsewhere(have spans) {
	c.state.Elsewhere = c.state.Elsewhere.with(have)
	c.endUnseen(have)
}

// replace gives the client newer translations, and the unseen messages that have arrived in some spans.
// It gets both at once, so that an application which marks the text as read leaves nothing unread.
func (w *worker) replace(messages []*wire.Message, in spans) error {
	var arrived spans
	roots := make(map[parley.Seq]parley.Seq)
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		for seq, p := range t.messages(w.state.Unseen.without(everything.without(in)).without(w.state.Arrived)) {
			if p.opened() && !bytes.Equal(p.Sender, w.s.hash[:]) {
				arrived.push(seq, false)
				if c := parseContent(p.Content); c.GetThreadOnly() && c.Thread > 0 && c.Thread < seq {
					roots[parley.Seq(seq)] = parley.Seq(c.Thread)
				}
			}
		}
		return nil
	})
	if err == nil {
		err = w.s.host.ReplaceInThreads(w.id, messages, arrived.ranges(), roots)
	}
	if err != nil || len(arrived) == 0 {
		return err
	}
	w.unseenCompared = false
	return w.set(func(st *state) { st.Arrived = st.Arrived.with(arrived) })
}

// unseenDue reports whether the client may count other messages than the worker expects.
func (w *worker) unseenDue() bool {
	st := &w.state
	return (len(st.Arrived) > 0 && !w.unseenCompared) || len(st.Arrived.without(st.Unseen)) > 0
}

// settleUnseen makes the client and the worker agree: a message that either has dropped is not unseen.
func (w *worker) settleUnseen() error {
	if len(w.state.Unseen) > 0 && len(w.state.Stale) == 0 { // refresh passes on only those that the client holds
		if err := w.replace(nil, everything); err != nil {
			return err
		}
	}
	if !w.unseenDue() {
		return nil
	}
	counted, err := w.s.host.Unseen(w.id, w.state.Unseen.ranges())
	if err != nil {
		return err
	}
	var left spans
	for _, r := range counted {
		left = append(left, span(uint64(r.From), uint64(r.To))...)
	}
	w.unseenCompared = true
	return w.update(func(c *change) error {
		seen := c.state.Arrived.without(left)
		c.endUnseen(seen)
		c.state.Arrived = c.state.Arrived.without(seen)
		return nil
	})
}

func (s *session) Seen(id parley.ConversationID) {
	w := s.worker(id)
	w.post(task{run: func() error { // every task ends with planChores
		w.unseenCompared = false
		return w.open()
	}})
}
