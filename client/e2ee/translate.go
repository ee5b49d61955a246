package e2ee

import (
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/parleychat/parley/wire"
)

// previewMax is the server's limit for a preview's text.
const previewMax = 400

// messagesOf yields the messages of a push or a page.
func messagesOf(m *wire.ServerMessage) iter.Seq[*wire.Message] {
	return func(yield func(*wire.Message) bool) {
		if m.Message != nil && !yield(m.Message) {
			return
		}
		for _, item := range m.Page.GetItems() {
			if item.Message != nil && !yield(item.Message) {
				return
			}
		}
		if root := m.ThreadPage.GetRoot(); root != nil && !yield(root) {
			return
		}
		slices.Values(slices.Concat(m.MessageList.GetMessages(), m.ThreadPage.GetReplies()))(yield)
	}
}

// amendmentsOf yields the amendments of a push or a reply.
func amendmentsOf(m *wire.ServerMessage) iter.Seq[*wire.Amendment] {
	return func(yield func(*wire.Amendment) bool) {
		if m.Amendment == nil || yield(m.Amendment) {
			slices.Values(m.Amendments.GetAmendments())(yield)
		}
	}
}

// deliver translates pushes and passes them on. If it cannot, the client fetches them later.
func (w *worker) deliver(batch []task) error {
	pushes := make([]*wire.ServerMessage, len(batch))
	for i, t := range batch {
		pushes[i] = t.push
	}
	err := w.open()
	if err == nil {
		err = w.update(func(c *change) error { return c.readPushes(pushes) })
	}
	if err == nil {
		err = w.translate(nil, pushes...)
	}
	if err != nil && !errors.Is(err, ErrNotEncrypted) {
		w.s.host.Resync()
		return err
	}
	w.s.host.Deliver(pushes...)
	return nil
}

// readPushes decrypts messages for as long as each directly follows the cursor, which saves
// asking the server.
func (c *change) readPushes(pushes []*wire.ServerMessage) error {
	c.w.s.mu.Lock()
	entries := c.w.seen.entries
	c.w.s.mu.Unlock()
	if entries > c.state.Entry { // a note must be decrypted before its sender's next messages
		return nil
	}
	for _, push := range pushes {
		m := push.Message
		c.skipOwn()
		switch {
		case m == nil:
			return nil // an edit or reaction must be decrypted before its sender's next message
		case m.Seq <= c.state.Seq:
			continue
		case m.Seq > c.state.Seq+1 || m.EditedAt != 0 || (m.Kind == wire.Kind_KIND_CIPHERTEXT && !c.w.inEpoch(m.Data)):
			return nil
		case c.w.s.notes.Load() && !c.w.membership.covers(m.Seq) && c.relayed(m, c.w.s.login.Welcome.User):
			return nil
		}
		if err := c.readMessage(m); err != nil {
			return err
		}
		c.state.Seq++
	}
	return nil
}

// skipOwn moves the cursor over messages that were stored when their receipt came.
func (c *change) skipOwn() {
	for c.state.Seq < c.state.Top && c.getBytes(c.key(tableMessage, seqField(c.state.Seq+1))) != nil {
		c.state.Seq++
	}
}

// behind reports whether a server message may refer to something that is not decrypted yet.
func (w *worker) behind(m *wire.ServerMessage) bool {
	behind := m.Edits != nil
	for message := range messagesOf(m) {
		behind = behind || message.Seq > w.state.Seq || message.EditedAt != 0 || len(message.Reactions) > 0 ||
			slices.ContainsFunc(message.Annotations, sealedAnnotation)
	}
	for a := range amendmentsOf(m) {
		behind = behind || !a.Deleted
	}
	return behind
}

// nameless reports whether a server message claims that an author was erased.
func nameless(m *wire.ServerMessage) bool {
	erased := func(r *wire.Reaction) bool { return slices.Contains(r.Users, "") }
	for message := range messagesOf(m) {
		erasedSender := message.From == "" && message.Kind == wire.Kind_KIND_CIPHERTEXT
		if erasedSender || slices.ContainsFunc(message.Reactions, erased) {
			return true
		}
	}
	for a := range amendmentsOf(m) {
		if slices.ContainsFunc(a.Reactions, erased) {
			return true
		}
	}
	return false
}

// prepareReading decrypts what server messages refer to, and finds out who its senders are.
func (w *worker) prepareReading(messages ...*wire.ServerMessage) error {
	if slices.ContainsFunc(messages, w.behind) {
		if err := w.catchUpOnce(); err != nil {
			return err
		}
	}
	if w.state.Review || slices.ContainsFunc(messages, nameless) {
		return w.review()
	}
	return nil
}

// translate replaces the ciphertext in pushes, or in the reply to q, with the stored plaintext.
func (w *worker) translate(q *wire.Request, messages ...*wire.ServerMessage) error {
	if err := w.open(); errors.Is(err, ErrNotEncrypted) {
		return nil
	} else if err != nil {
		return err
	}
	if err := w.prepareReading(messages...); err != nil {
		return err
	}
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		r := w.reader(t)
		for _, m := range messages {
			for message := range messagesOf(m) {
				r.message(message, false)
			}
			for a := range amendmentsOf(m) {
				r.amendment(a)
			}
			if m.Edits != nil {
				r.edits(q.GetEdits().GetSeq(), m.Edits)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return w.purge(q, messages...)
}

// translatePreview is translate for a preview, which comes without its ciphertext.
func (w *worker) translatePreview(m *wire.Message) error {
	err := w.open()
	if err == nil {
		err = w.prepareReading(&wire.ServerMessage{Message: m})
	}
	if err != nil {
		return err
	}
	return w.s.e.vault.view(w.id, func(t *txn) error {
		w.reader(t).message(m, true)
		m.Text, m.Data = strings.ToValidUTF8(m.Text[:min(len(m.Text), previewMax)], ""), nil
		m.Card = ""
		return nil
	})
}

// purge deletes the plaintext of what server messages, or the accepted request q, report as
// deleted, hidden or expired.
func (w *worker) purge(q *wire.Request, messages ...*wire.ServerMessage) error {
	gone := slices.Clone(q.GetDelete().GetRanges())
	for _, m := range messages {
		gone = append(append(gone, m.Expired.GetRanges()...), m.Amendments.GetHidden()...)
		for _, item := range m.Page.GetItems() {
			if r := item.Withheld; r.GetReason() == wire.Withheld_HIDDEN || r.GetReason() == wire.Withheld_EXPIRED {
				gone = append(gone, &wire.SeqRange{From: r.From, To: r.To})
			}
		}
		for message := range messagesOf(m) {
			if message.Deleted {
				gone = append(gone, &wire.SeqRange{From: message.Seq, To: message.Seq})
			}
		}
		for a := range amendmentsOf(m) {
			if a.Deleted {
				gone = append(gone, &wire.SeqRange{From: a.Seq, To: a.Seq})
			}
		}
	}
	if len(gone) == 0 {
		return nil
	}
	if err := w.dropUnseen(gone); err != nil {
		return err
	}
	return w.s.e.vault.write(w.id, func(t *txn) error {
		for _, r := range gone {
			t.purge(r.From, r.To)
		}
		return nil
	})
}
