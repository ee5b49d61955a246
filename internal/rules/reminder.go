package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// RemindedBelow is the number of members from which a group causes no reminders. It is part of the rules.
const RemindedBelow = 50

func (c Conversation) reminders() userValues { return c.fields().get(fieldReminders) }

// NeedsReminder reports whether a member is due a reminder of another user's message, if that still exists.
func (m Member) NeedsReminder(seq parley.Seq, now int64) bool {
	switch {
	case m.Role() == 0 || m.Row.Kind() == parley.Channel || m.Row.Present() >= RemindedBelow:
		return false
	case m.Read() >= seq || !m.BelongsAt(seq) || m.Counts().Unread() == 0: // also a member who blocks the peer
		return false
	case (m.Muted() > now || m.Flag(FlagArchived)) && m.mentionsUpTo(seq) == m.mentionsUpTo(seq-1):
		return false
	}
	return m.Row.reminders().get(m.User()) != int64(m.Read()+1)
}

// remind records that a member has left a message unread. Its body is a Target whose actor is that member.
// No device shows the record, so the version stays.
func (*Machine) remind(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, who, _, code := amends(tx, c, &t)
	if code != parley.OK {
		return refuse(code)
	}
	if t.Author == t.Actor || !who.NeedsReminder(t.Seq, tx.Time()) {
		return engine.Result{Repeat: true, Version: who.Row.Version()}
	}
	list := who.Row.reminders().with(t.Actor, int64(who.Read()+1), func(u parley.UserID, from int64) bool {
		other := who.Row.Member(u)
		return !other.None() && int64(other.Read()+1) == from
	})
	return engine.Result{Version: replace(tx, at, who.Row.withField(fieldReminders, list)).Version()}
}

func reminded(x Change, a accepted) Change {
	who := a.row.Member(x.Actor)
	if who.None() {
		return x
	}
	x.Type, x.User, x.Actor, x.value = ConversationUnread, x.Actor, parley.UserID{}, who.Counts().Unread()
	x.Seq, x.last = who.Read()+1, a.tx.Conversation(x.Conversation).Last()
	return x
}

// UnreadOf returns the count of a ConversationUnread, and the sequences after the member's read watermark.
func UnreadOf(c *Change) (count uint64, among parley.SeqRange) {
	return c.value, parley.SeqRange{From: c.Seq, To: c.last}
}
