package e2ee

import (
	"bytes"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// The server's limits for a preview's text, and for the users that a reaction names.
const (
	previewMax  = 400
	reactorsMax = 20
)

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
	for _, push := range pushes {
		m := push.Message
		c.skipOwn()
		switch {
		case m == nil:
			return nil // an edit or reaction must be decrypted before its sender's next message
		case m.Seq <= c.state.Seq:
			continue
		case m.Seq > c.state.Seq+1 || m.EditedAt != 0 || m.Kind == wire.Kind_KIND_CIPHERTEXT && !c.w.inEpoch(m.Data):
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
		behind = behind || message.Seq > w.state.Seq || message.EditedAt != 0 || len(message.Reactions) > 0
	}
	for a := range amendmentsOf(m) {
		behind = behind || !a.Deleted
	}
	return behind
}

// translate replaces the ciphertext in pushes, or in the reply to q, with the stored plaintext.
func (w *worker) translate(q *wire.Request, messages ...*wire.ServerMessage) error {
	if err := w.open(); errors.Is(err, ErrNotEncrypted) {
		return nil
	} else if err != nil {
		return err
	}
	if slices.ContainsFunc(messages, w.behind) {
		if err := w.catchUpOnce(); err != nil {
			return err
		}
	}
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		r := reader{t, w.since(), w.s.hash[:]}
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
	if err == nil && w.behind(&wire.ServerMessage{Message: m}) {
		err = w.catchUpOnce()
	}
	if err != nil {
		return err
	}
	return w.s.e.vault.view(w.id, func(t *txn) error {
		reader{t, w.since(), w.s.hash[:]}.message(m, true)
		m.Text, m.Data = strings.ToValidUTF8(m.Text[:min(len(m.Text), previewMax)], ""), nil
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
	return w.s.e.vault.write(w.id, func(t *txn) error {
		for _, r := range gone {
			t.purge(r.From, r.To)
		}
		return nil
	})
}

// reader translates from the stored plaintext.
type reader struct {
	*txn
	since uint64
	own   []byte // the user's hash
}

func (r reader) message(m *wire.Message, preview bool) {
	m.Reactions = r.reactions(m.Seq, m.Reactions)
	if m.Seq < r.since {
		return
	}
	kind, d := m.Kind, digestOf(m.Data)
	m.Text, m.Data, m.Metadata, m.Media = "", nil, "", nil
	if kind == wire.Kind_KIND_SYSTEM || m.Deleted {
		return
	}
	m.Kind = wire.Kind_KIND_CIPHERTEXT
	p, c := r.plaintext(m.Seq, nil)
	switch {
	case kind == wire.Kind_KIND_CIPHERTEXT && p == nil:
		m.Text = string(client.UnreadableHistory)
		return
	case kind != wire.Kind_KIND_CIPHERTEXT || c == nil || !sentBy(m.From, p.Sender) ||
		!preview && m.EditedAt == 0 && !bytes.Equal(d[:], p.Digest):
		m.Text = string(client.UnreadableInvalid)
		return
	}
	m.Kind, m.Text, m.Data, m.Metadata = c.Kind, c.Text, c.Data, c.Metadata
	m.ReplyTo, m.Forwarded, m.Mentions = c.ReplyTo, c.Forwarded, c.Mentions
	for _, f := range c.Files {
		m.Media = append(m.Media, f.Media)
	}
	if m.EditedAt == 0 {
		return
	}
	if edit := r.latestEdit(m.Seq, d); edit != nil {
		m.Text, m.Data = edit.Text, edit.Data
	} else {
		m.EditedAt = 0
	}
}

// amended returns an edit or reaction, or nil if none of that type has the digest.
func (r reader) amended(seq uint64, d []byte, t wire.ContentType) (*plaintext, *wire.Content) {
	if p, c := r.plaintext(seq, d); len(d) > 0 && c.GetType() == t {
		return p, c
	}
	return nil, nil
}

// latestEdit returns the edit with a digest or, if that is unreadable, the latest valid one.
func (r reader) latestEdit(seq uint64, d digest) *wire.Content {
	_, edit := r.amended(seq, d[:], wire.ContentType_CONTENT_EDIT)
	if p, _ := r.plaintext(seq, nil); edit == nil && p != nil {
		_, edit = r.amended(seq, p.Edit, wire.ContentType_CONTENT_EDIT)
	}
	return edit
}

func (r reader) amendment(a *wire.Amendment) {
	a.Reactions = r.reactions(a.Seq, a.Reactions)
	if d := sealedEmoji(a.Emoji); d != nil || a.Seq >= r.since {
		_, c := r.amended(a.Seq, d, wire.ContentType_CONTENT_REACTION)
		a.Emoji = c.GetText()
	}
	if a.Body == nil || a.Seq < r.since {
		return
	}
	edit := r.latestEdit(a.Seq, digestOf(a.Body.Data))
	if a.Body = nil; edit != nil {
		a.Body = &wire.Body{Text: edit.Text, Data: edit.Data}
	}
}

// edits omits the bodies that this device cannot read.
func (r reader) edits(seq uint64, edits *wire.Edits) {
	if seq < r.since {
		return
	}
	message, original := r.plaintext(seq, nil)
	edits.Bodies = slices.DeleteFunc(edits.Bodies, func(b *wire.Body) bool {
		d, c := digestOf(b.Data), original
		if message == nil || !bytes.Equal(d[:], message.Digest) {
			_, c = r.amended(seq, d[:], wire.ContentType_CONTENT_EDIT)
		}
		b.Text, b.Data = c.GetText(), c.GetData()
		return c == nil
	})
}

// reactions groups a message's reactions by their decrypted emoji, and omits unreadable ones.
func (r reader) reactions(seq uint64, all []*wire.Reaction) (merged []*wire.Reaction) {
	for _, x := range all {
		if d := sealedEmoji(x.Emoji); d != nil {
			p, c := r.amended(seq, d, wire.ContentType_CONTENT_REACTION)
			// Others may have replayed the ciphertext. It counts once, for its sender.
			i := slices.IndexFunc(x.Users, func(user string) bool { return p != nil && sentBy(user, p.Sender) })
			if i < 0 {
				continue
			}
			x = &wire.Reaction{Emoji: c.Text, Count: 1, Mine: x.Mine && bytes.Equal(p.Sender, r.own), Users: []string{x.Users[i]}}
		} else if seq >= r.since {
			continue
		}
		i := slices.IndexFunc(merged, func(y *wire.Reaction) bool { return y.Emoji == x.Emoji })
		if i < 0 {
			merged = append(merged, x)
			continue
		}
		y := merged[i]
		y.Count, y.Mine, y.Users = y.Count+x.Count, y.Mine || x.Mine, append(y.Users, x.Users...)
		y.Users = y.Users[:min(len(y.Users), reactorsMax)]
	}
	return merged
}
