package e2ee

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

const (
	reactorsMax = 20  // users that a reaction names, as at the server
	movedMax    = 200 // how far from its stated place a reply's target is looked for
)

// reader translates from the stored plaintext. Of an encrypted message it keeps only the
// server's sequence, times and counters.
type reader struct {
	roll
	w     *worker
	since uint64
	clock *timerClock
}

func (w *worker) reader(t *txn) reader {
	return reader{t.roll(w.s.login.Welcome.User, w.state.Other), w, w.since(), w.s.e.timerClock}
}

func (r reader) message(m *wire.Message, preview bool) {
	m.Reactions = r.reactions(m.Seq, m.Reactions)
	m.Annotations = r.annotations(m.Seq, m.Annotations)
	if m.Seq < r.since {
		return
	}
	kind, d := m.Kind, digestOf(m.Data)
	m.Text, m.Data, m.Metadata, m.Media = "", nil, "", nil
	m.ReplyTo, m.Forwarded, m.Mentions, m.Imported = 0, false, nil, 0
	m.Card, m.MentionsEveryone, m.Notice, m.Silent = "", false, false, false
	m.Markdown, m.Failed = false, false
	if kind == wire.Kind_KIND_SYSTEM {
		m.Thread, m.ThreadOnly = 0, false
		return
	}
	m.Event = nil
	if m.Deleted {
		return
	}
	m.Kind = wire.Kind_KIND_CIPHERTEXT
	p, c := r.plaintext(m.Seq, nil)
	switch {
	case kind == wire.Kind_KIND_CIPHERTEXT && p == nil:
		m.Text = string(r.whyMissing(m))
		return
	case p != nil && p.Expires > 0 && (c == nil || r.clock.expired(p)):
		m.Deleted, m.EditedAt, m.Reactions = true, 0, nil
		return
	case kind != wire.Kind_KIND_CIPHERTEXT || c == nil || (!preview && m.EditedAt == 0 && !bytes.Equal(d[:], p.Digest)):
		m.Text = string(client.UnreadableInvalid)
		return
	}
	from, ok := r.author(m.From, p.Sender, m.Seq)
	if !ok {
		m.Text = string(client.UnreadableInvalid)
		return
	}
	m.From, m.Kind, m.Text, m.Data, m.Metadata = from, c.Kind, c.Text, c.Data, c.Metadata
	m.ReplyTo, m.Forwarded, m.Mentions = r.replyTo(m.Seq, c), c.Forwarded, c.Mentions
	m.Card, m.MentionsEveryone, m.Markdown = cardOf(c), c.MentionsEveryone, c.Markdown && c.Kind == wire.Kind_KIND_TEXT
	if !r.inThread(m, c) {
		m.Thread, m.ThreadOnly = 0, false
	}
	for _, f := range c.Files {
		m.Media = append(m.Media, f.Media)
	}
	if m.EditedAt == 0 {
		return
	}
	if edit := r.latestEdit(m.Seq, d); edit != nil {
		m.Text, m.Data, m.Card = edit.Text, edit.Data, cardOf(edit)
	} else {
		m.EditedAt = 0
	}
}

// inThread reports whether the server has put a message into the thread that its author chose. Otherwise it belongs in the timeline.
func (r reader) inThread(m *wire.Message, c *wire.Content) bool {
	if c.Thread == 0 || c.Thread >= m.Seq || m.Thread != c.Thread || m.ThreadOnly != c.ThreadOnly {
		return false
	}
	// The author or this device may be unable to read the root.
	root := r.digestAt(c.Thread)
	return len(c.ThreadDigest) == 0 || bytes.Equal(root, c.ThreadDigest) || (root == nil && c.Thread > r.since)
}

// whyMissing says whether a message without a record may still be resent. The user's own show as
// history, because nothing would end the wait if none of their devices has them.
func (r reader) whyMissing(m *wire.Message) client.Unreadable {
	_, wanted := r.wanted(m.Seq)
	wanted = wanted || (r.w.state.Unknown.has(m.Seq) && m.From != "")
	if wanted && m.From != r.user && r.w.s.notes.Load() && !r.w.s.tooOld(m.At) {
		return client.UnreadableWaiting
	}
	return client.UnreadableHistory
}

// replyTo returns the sequence of the message that a reply names by digest, or 0.
func (r reader) replyTo(seq uint64, c *wire.Content) uint64 {
	if c.ReplyTo == 0 || len(c.ReplyDigest) == 0 {
		return c.ReplyTo
	}
	var stated plaintext
	var unreadable uint64 // of a ciphertext that the server repeats, only one copy is readable
	if r.get(r.key(tableMessage, seqField(c.ReplyTo)), &stated); bytes.Equal(stated.Digest, c.ReplyDigest) {
		if len(stated.Content) > 0 {
			return c.ReplyTo
		}
		unreadable = c.ReplyTo
	}
	first := max(c.ReplyTo, movedMax) - movedMax
	for key, value := range r.scanFrom(r.key(tableMessage), r.key(tableMessage, seqField(first))) {
		at := binary.BigEndian.Uint64(key[keyFields:])
		if at-first > 2*movedMax {
			break
		}
		var p struct{ Digest, Content []byte }
		if r.decode(value, &p); !bytes.Equal(p.Digest, c.ReplyDigest) {
			continue
		}
		if len(p.Content) > 0 {
			return at
		}
		unreadable = cmp.Or(unreadable, at)
	}
	if unreadable == 0 && stated.Digest == nil && r.since < c.ReplyTo && c.ReplyTo < seq {
		return c.ReplyTo // it is deleted or unreadable, so no other text is quoted
	}
	return unreadable
}

// amended returns an edit or reaction, or nil if the message has none of that type with the digest.
// It may have been stored before its message was.
func (r reader) amended(seq uint64, d []byte, t wire.ContentType) (*plaintext, *wire.Content) {
	p, c := r.plaintext(seq, d)
	if len(d) == 0 || c.GetType() != t {
		return nil, nil
	}
	message, original := r.plaintext(seq, nil)
	otherTarget := message != nil && !bytes.Equal(c.Target, message.Digest)
	if otherTarget ||
		(t == wire.ContentType_CONTENT_EDIT && (original == nil || c.Kind != original.Kind || !bytes.Equal(p.Sender, message.Sender))) {
		return nil, nil
	}
	if t == wire.ContentType_CONTENT_EDIT && changesPoll(original.Card, c.Card) {
		return nil, nil
	}
	return p, c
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
	if a.Seq >= r.since {
		a.Annotations, a.Own = r.annotations(a.Seq, a.Annotations), wire.AnnotationType_ANNOTATION_VOTE
	}
	if d := sealedEmoji(a.Emoji); d != nil || a.Seq >= r.since {
		// The client reads from By and Emoji which reaction is the user's own.
		p, c := r.amended(a.Seq, d, wire.ContentType_CONTENT_REACTION)
		a.Emoji = c.GetText()
		if p != nil {
			a.By, _ = r.author(a.By, p.Sender, a.Seq)
		}
	}
	if a.Body == nil || a.Seq < r.since {
		return
	}
	edit := r.latestEdit(a.Seq, digestOf(a.Body.Data))
	a.Body = nil
	if edit != nil {
		a.Body = &wire.Body{Text: edit.Text, Data: edit.Data, Card: cardOf(edit)}
	}
}

// edits omits the bodies that this device cannot read.
func (r reader) edits(seq uint64, edits *wire.Edits) {
	if seq < r.since {
		return
	}
	message, original := r.plaintext(seq, nil)
	if original != nil && r.stranger(message.Sender, seq) {
		edits.Bodies = nil
	}
	edits.Bodies = slices.DeleteFunc(edits.Bodies, func(b *wire.Body) bool {
		d, c := digestOf(b.Data), original
		if message == nil || !bytes.Equal(d[:], message.Digest) {
			_, c = r.amended(seq, d[:], wire.ContentType_CONTENT_EDIT)
		}
		b.Text, b.Data, b.Card = c.GetText(), c.GetData(), ""
		return c == nil
	})
}

// reactor returns the name of a reaction's sender. Others may have replayed the ciphertext, so
// the server can name several users.
func (r reader) reactor(claimed []string, sender []byte) (name string, ok bool) {
	if len(claimed) == 0 {
		name, _ = r.author("", sender, math.MaxUint64)
		return name, name != ""
	}
	for _, user := range claimed {
		name, ok = r.author(user, sender, math.MaxUint64)
		if ok {
			break
		}
	}
	return name, ok
}

// reactions groups a message's reactions by their decrypted emoji, and omits unreadable ones.
// Each user counts once.
func (r reader) reactions(seq uint64, all []*wire.Reaction) (merged []*wire.Reaction) {
	counted := make(map[string]bool)
	for _, x := range all {
		if d := sealedEmoji(x.Emoji); d != nil {
			p, c := r.amended(seq, d, wire.ContentType_CONTENT_REACTION)
			if p == nil || counted[string(p.Sender)] {
				continue
			}
			user, ok := r.reactor(x.Users, p.Sender)
			if !ok {
				continue
			}
			counted[string(p.Sender)] = true
			x = &wire.Reaction{Emoji: c.Text, Count: 1, Mine: bytes.Equal(p.Sender, r.own), Users: []string{user}}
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
