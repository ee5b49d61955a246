package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A notice is a send whose kind has noticeBit. The bit outlasts an erasure, because it says whose streams
// have the send: all notices of a conversation share those in fieldNotices, whoever their author is.
//
//	the last notice (5)  streams
const (
	noticeBit      = 0x40
	noticesSizeMax = 5 + engine.StreamsMax*engine.StreamSize + 4
)

// IsNotice reports whether the body of a send command is that of a notice.
func IsNotice(body []byte) bool { return body[SendHeaderSize-1]&noticeBit != 0 }

// NoticeListOf names the list of the conversations in which a user has written a notice since Version7. Only erasure reads it.
func NoticeListOf(u parley.UserID) parley.UserID {
	return parley.UserID(CompanionID('N', parley.ConversationID{}, u))
}

// Notices returns the last notice, or 0, and the state that detects repeated ones.
func (c Conversation) Notices() (last parley.Seq, streams engine.Streams) {
	b := c.fields().get(fieldNotices)
	if b == nil {
		return 0, nil
	}
	return parley.Seq(u40(b)), b[5:]
}

// NoticeRefusal returns OK if the conversation accepts a new notice.
func (c Conversation) NoticeRefusal() parley.Code {
	switch {
	case c.Dormant():
		return parley.NotMember
	case c.Closed():
		return parley.UnknownUser
	case c.Full():
		return parley.NotAllowed
	case c.Encrypted():
		return parley.Encrypted
	}
	return parley.OK
}

// notice is send for a notice, which no role, freeze or silence stops.
func (m *Machine) notice(tx *engine.Tx, c *engine.Command) engine.Result {
	id := parley.ConversationID(c.Body)
	from, stream, number, kind := SendOf(c.Body)
	at, row := conversationIn(tx, c, id)
	if at == nil || HoldsCopies(id) {
		return refuse(parley.NotMember)
	}
	x, content, ok := ContentOf(c.Body)
	if !ok || from.IsZero() || !kind.BySender() || number == 0 || x.ReplyTo > at.Last() || x.Streaming {
		return refuse(parley.BadRequest)
	}
	if !x.Imported.IsZero() && !enabled(tx, Version9) {
		return refuse(parley.BadRequest)
	}
	hash := SendHash(c.Body)
	_, streams := row.Notices()
	if r := streams.Decide(stream, number, hash); r.Code != parley.OK || r.Repeat {
		r.Version = row.Version()
		return r
	}
	switch code := row.NoticeRefusal(); {
	case len(content)+len(x.Card) > int(m.obeyed(tx).BodyMax):
		return refuse(parley.TooLarge)
	case code != parley.OK:
		return refuse(code)
	case x.MentionsEveryone && row.Kind() != parley.Group:
		return refuse(parley.NotAllowed)
	}
	if x.Thread != 0 {
		if code := replyRefusal(tx, at, Member{}, c.Body); code != parley.OK {
			return refuse(code)
		}
	}
	notices := make([]byte, 5+len(streams)+streams.Room(stream))
	copy(notices[5:], streams)
	ordinal := row.Ordinal() + parley.Ordinal(one(!x.ThreadOnly))
	seq := tx.Link(at, ordinal)
	put40(notices, uint64(seq))
	engine.Streams(notices[5:]).Accept(stream, number, seq, hash)
	row = replace(tx, at, Conversation(at.Row()).withField(fieldNotices, notices))
	row.setOrdinal(ordinal)
	row.setActive(tx.Time())
	if enabled(tx, Version7) {
		tx.Touch(NoticeListOf(from), id, 0)
	}
	if author := row.Member(from); !author.None() { // it is not unread for them
		author.sent(seq, !x.ThreadOnly)
	}
	if x.Quiet {
		readQuietly(tx, at, from, seq, !x.ThreadOnly)
	}
	row = schedule(tx, at, noteMentions(tx, at, from, seq, &x), m.obeyed(tx).Retention)
	m.changed(tx, id, row)
	told := Told{Conversation: id, Seq: seq, Ordinal: ordinal, Version: row.Version(), command: c}
	if x.Thread != 0 {
		row, told.ThreadReaders = addReply(tx, at, c.Body, &x)
	}
	if x.Quiet { // the state alone
		told = Told{Conversation: id, Version: row.Version(), command: c}
	}
	m.tell(tx, told, row)
	return engine.Result{Seq: seq, Version: row.Version()}
}
