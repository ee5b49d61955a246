package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A streamed reply is stored as two commands: a send without text, which is its placeholder, and
// a finish with the whole text. In between it is open. docs/internals/format/streaming.md specifies both.

const tableOpenReplies uint8 = 21

// The limits on open replies. They are part of the rules.
const (
	partitionRepliesMax    = 1024 // in a partition
	authorRepliesMax       = 256  // of one author in a partition
	conversationRepliesMax = 8    // of one author in a conversation
)

// OpenReply is a streamed reply that is not finished.
type OpenReply struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
	Seq          parley.Seq
	Author       parley.UserID
	At           int64 // of the placeholder, in microseconds since 1970
}

// openReplies is the row of a partition's open replies, oldest first.
//
//	version (1), then each: tenant (4)  conversation (16)  sequence (8)  author (16)  at (8)
type openReplies struct{ list []OpenReply }

var openRepliesKey = engine.Key{Table: tableOpenReplies}

// AppendTo implements engine.Row.
func (r *openReplies) AppendTo(b []byte) []byte {
	b = append(b, rowVersion)
	for _, x := range r.list {
		b = append(AppendU32(b, uint32(x.Tenant)), x.Conversation[:]...)
		b = AppendU64(append(AppendU64(b, uint64(x.Seq)), x.Author[:]...), uint64(x.At))
	}
	return b
}

func decodeOpenReplies(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &openReplies{}
	for len(d.Rest) > 0 && !d.Bad {
		r.list = append(r.list, OpenReply{parley.TenantID(d.U32()), d.Conversation(), parley.Seq(d.U64()), d.User(), int64(d.U64())})
	}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid row of open replies (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

func repliesOf(row engine.Row) []OpenReply {
	if row == nil {
		return nil
	}
	return row.(*openReplies).list
}

func findReply(row engine.Row, t parley.TenantID, c parley.ConversationID, seq parley.Seq) (OpenReply, bool) {
	for _, r := range repliesOf(row) {
		if r.Seq == seq && r.Conversation == c && r.Tenant == t {
			return r, true
		}
	}
	return OpenReply{}, false
}

// OpenRepliesIn returns a partition's open replies, which must not be changed or kept.
func OpenRepliesIn(v *engine.View) []OpenReply { return repliesOf(v.Singleton(tableOpenReplies)) }

// FindOpenReply reports false if the message is no open reply.
func FindOpenReply(v *engine.View, t parley.TenantID, c parley.ConversationID, seq parley.Seq) (OpenReply, bool) {
	return findReply(v.Singleton(tableOpenReplies), t, c, seq)
}

func isOpen(tx *engine.Tx, c *engine.Command, t *Target) bool {
	_, ok := findReply(tx.Singleton(tableOpenReplies), c.Tenant, t.Conversation, t.Seq)
	return ok
}

// IsPlaceholder reports whether a send with the streaming flag has nothing that contradicts it.
func IsPlaceholder(kind parley.Kind, x *parley.Extras, body []byte) bool {
	return kind == parley.KindText && len(body) == 0 && x.Imported.IsZero() && x.Card == "" && !x.Silent
}

// openReply records the placeholder that is about to be stored, or refuses it.
func openReply(tx *engine.Tx, r OpenReply) parley.Code {
	all, own, here := repliesOf(tx.Singleton(tableOpenReplies)), 0, 0
	for _, o := range all {
		if o.Author == r.Author {
			own++
			here += int(one(o.Conversation == r.Conversation))
		}
	}
	if here >= conversationRepliesMax || own >= authorRepliesMax || len(all) >= partitionRepliesMax {
		return parley.TooLarge // not Overloaded: a retried send would hold up the author's next ones
	}
	if slot := tx.Find(openRepliesKey); slot != nil {
		row := tx.Change(slot).(*openReplies)
		row.list = append(row.list, r)
	} else {
		tx.Insert(openRepliesKey, &openReplies{[]OpenReply{r}})
	}
	return parley.OK
}

// closeReplies forgets the open replies among some messages.
func closeReplies(tx *engine.Tx, t parley.TenantID, c parley.ConversationID, seqs parley.SeqRange) {
	among := func(r OpenReply) bool { return seqs.Contains(r.Seq) && r.Conversation == c && r.Tenant == t }
	if slices.ContainsFunc(repliesOf(tx.Singleton(tableOpenReplies)), among) {
		row := tx.Change(tx.Find(openRepliesKey)).(*openReplies)
		row.list = slices.DeleteFunc(row.list, among)
	}
}

// Target names the reply in a finish command. The zero actor is the server.
func (r *OpenReply) Target(actor parley.UserID) Target {
	return Target{Conversation: r.Conversation, Actor: actor, Seq: r.Seq, Author: r.Author, At: r.At, Kind: parley.KindText}
}

// MayStream returns the refusal for a member who continues or finishes a reply.
func (m Member) MayStream(r *OpenReply, s *Settings, now int64) parley.Code {
	switch {
	case m.None() || m.Role() == 0:
		return parley.NotMember
	case m.User() != r.Author || !m.Sends():
		return parley.NotAllowed
	case s.RefuseBlocked && m.IsBlocked():
		return parley.Blocked
	}
	return m.Refusal(parley.MaySend, now)
}

// finish gives an open reply its text. No edit window or size of the row can keep it open.
func (m *Machine) finish(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	r, open := findReply(tx.Singleton(tableOpenReplies), c.Tenant, t.Conversation, t.Seq)
	switch {
	case d.Bad || (open && t != r.Target(t.Actor)):
		return refuse(parley.BadRequest)
	case !open:
		return refuse(parley.TooLate)
	}
	at, by := conversationOf(tx, c, t.Conversation, t.Actor)
	if code := by.MayStream(&r, m.obeyed(tx), tx.Time()); code != parley.OK && !t.Actor.IsZero() {
		return refuse(code)
	}
	seqs := parley.SeqRange{From: t.Seq, To: t.Seq}
	switch {
	case at == nil || Conversation(at.Row()).Full(): // nothing can be stored any more
		closeReplies(tx, c.Tenant, t.Conversation, seqs)
		return engine.Result{Repeat: true}
	case len(d.Rest) > int(m.obeyed(tx).BodyMax):
		return refuse(parley.TooLarge)
	case len(d.Rest) > 0 && Conversation(at.Row()).Encrypted():
		return refuse(parley.Encrypted)
	}
	closeReplies(tx, c.Tenant, t.Conversation, seqs)
	x := changeOf(tx, t.Conversation, t.Seq)
	x.Flags |= flagStreamed
	x.hash, x.AmendedMessage.at = bodyHash(d.Rest), tx.Time()
	if c.Kind == KindFail {
		x.hash = ^x.hash // an edit with the same text is no repeat: it clears the failure
	}
	return m.amended(tx, at, &x, c, &t, true)
}

// replyFailed is set in the role byte of a member whose last message is a failed reply: a streamed
// one whose text is incomplete or empty. It needs Version6.
const replyFailed = 1 << 7

func (m Member) replyFailed() bool { return m.Row[m.At+atRole]&replyFailed != 0 }

func (m Member) setReplyFailed(on bool) {
	m.Row[m.At+atRole] = byte(m.Role()) | flagIf(replyFailed, on)
}

// noteReplyText records whether a streamed reply has failed, after a finish or an edit has set its text.
func (m *Machine) noteReplyText(tx *engine.Tx, row Conversation, t *Target, failed bool) {
	author, _, ok := row.Find(t.Author)
	if ok && author.LastOwn() == t.Seq && author.replyFailed() != failed && enabled(tx, Version6) {
		author.setReplyFailed(failed)
		if note := m.activity.Load(); note != nil {
			(*note)(row.Tenant(), t.Conversation)
		}
	}
}

// Streamed reports whether the message's first edit is the text of a streamed reply.
func (a *AmendedMessage) Streamed() bool { return a.Flags&flagStreamed != 0 }

// edits counts the edits that users see as such.
func (a *AmendedMessage) edits() int {
	if a.Edit == 0 {
		return 0
	}
	return 1 + len(a.earlier) - int(one(a.Streamed()))
}

// finished is the event of a finish: only now is there a message to report.
func finished(x Change, a accepted) Change {
	x = edited(x, a)
	x.Type, x.Actor = MessageCreated, parley.UserID(a.Body[targetAuthorAt:])
	return x
}

// started replaces the event of a placeholder, which is reported when it is finished.
func started(x Change) Change {
	if !x.opens {
		return Change{}
	}
	x.Type, x.Seq, x.Size, x.Blocked, x.opens = ConversationCreated, 0, 0, false, false
	return x
}

// IsStreamed reports whether a change is the creation of a streamed reply. Its text is the edit EditOf.
func IsStreamed(c *Change) bool { return c.Type == MessageCreated && c.value != 0 && !c.opens }
