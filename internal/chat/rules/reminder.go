package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// RemindedBelow is the number of members from which a group causes no reminders. It is part of the rules.
const RemindedBelow = 50

func (c Conversation) reminders() userValues { return c.fields().get(fieldReminders) }

func (c Conversation) reminderThreads() userValues { return c.fields().get(fieldReminderThreads) }

// reminder is what the row records of a member's last reminder.
type reminder struct {
	seq    parley.Seq // of the message, or 0; before Version7, the first after the read watermark
	thread parley.Seq // where it waits, or noThread once it is deleted or has expired
}

// noThread is a root in which nothing can wait.
const noThread = parley.Seq(CountMax)

func (m Member) lastReminder() reminder {
	return reminder{parley.Seq(m.Row.reminders().get(m.User())), parley.Seq(m.Row.reminderThreads().get(m.User()))}
}

// NeedsReminder reports whether a member is due a reminder of another user's message, if that still exists.
// thread is the result of WaitsIn, and version7 says whether those rules are enabled.
func (m Member) NeedsReminder(thread, seq parley.Seq, now int64, version7 bool) bool {
	switch {
	case m.Role() == 0 || m.Row.Kind() == parley.Channel || m.Row.Present() >= RemindedBelow || !m.BelongsAt(seq):
		return false
	case thread == 0 && m.Counts().Unread() == 0: // also a member who blocks the peer
		return false
	case (m.Muted() > now || m.Flag(FlagArchived)) && !m.isMentionedBy(seq):
		return false
	case !version7:
		return thread == 0 && m.Read() < seq && m.lastReminder().seq != m.Read()+1
	}
	return m.Waiting().Has(thread, seq) && !m.wasReminded(thread, seq)
}

func (m Member) isMentionedBy(seq parley.Seq) bool {
	inThread := slices.ContainsFunc(m.ThreadMentions(), func(x ThreadMention) bool { return x.Seq == seq })
	return inThread || m.mentionsUpTo(seq) > m.mentionsUpTo(seq-1)
}

// wasReminded reports whether the member's last reminder covers a message too.
func (m Member) wasReminded(thread, seq parley.Seq) bool {
	last := m.lastReminder()
	between := func(s parley.Seq) bool { return last.seq <= s && s < seq }
	answered := between(m.LastOwn())
	passedOver := thread != last.thread && between(m.Read()) // an ignored thread must not prevent all other reminders
	return seq <= last.seq || (m.Waiting().Has(last.thread, last.seq) && !answered && !passedOver)
}

// RemindedOf returns the message of the member's last reminder if that still waits, and otherwise 0.
func (m Member) RemindedOf() parley.Seq {
	if last := m.lastReminder(); m.Waiting().Has(last.thread, last.seq) {
		return last.seq
	}
	return 0
}

// BlockedCounts are a member's unread messages whose authors they have blocked. Apply cannot read blocks, so the proposer counts them.
type BlockedCounts struct{ Timeline, Replies uint32 }

// blockedCounts reads them if they are there.
func (d *Decoder) blockedCounts() (n BlockedCounts) {
	if len(d.Rest) >= 8 && slices.Max(d.Rest[:8]) > 0 {
		n = BlockedCounts{d.U32(), d.U32()}
	}
	return n
}

// AppendRemind appends the body of a remind command. The target's actor is the member, and thread is the result of WaitsIn.
func AppendRemind(b []byte, t *Target, blocked BlockedCounts, thread parley.Seq) []byte {
	b = AppendTarget(b, t)
	if blocked != (BlockedCounts{}) {
		b = AppendU32(AppendU32(b, blocked.Timeline), blocked.Replies)
	}
	return appendRoot(b, thread)
}

// remind records that a member has left a message unread. No device shows the record, so the version stays.
func (*Machine) remind(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t, _, thread, version7 := d.Target(), d.blockedCounts(), d.root(), enabled(tx, Version7)
	if !d.Whole() || (len(c.Body) > TargetSize && !version7) {
		return refuse(parley.BadRequest)
	}
	at, who, _, code := amends(tx, c, &t)
	if code != parley.OK {
		return refuse(code)
	}
	row := who.Row
	if t.Author == t.Actor || !who.NeedsReminder(thread, t.Seq, tx.Time(), version7) {
		return engine.Result{Repeat: true, Version: row.Version()}
	}
	seq := who.Read() + 1
	if version7 {
		seq = t.Seq
	}
	keep := func(u parley.UserID, from int64) bool {
		other := row.Member(u)
		return !other.None() && (version7 || int64(other.Read()+1) == from)
	}
	seqs, threads := row.reminders().with(t.Actor, int64(seq), keep), row.reminderThreads().with(t.Actor, int64(thread), keep)
	return engine.Result{Version: replace(tx, at, row.withField(fieldReminders, seqs).withField(fieldReminderThreads, threads)).Version()}
}

// endReminders lets the members who were reminded of a deleted or expired message get a new reminder. The row may move.
func endReminders(tx *engine.Tx, at *engine.Conversation, gone parley.Seq) {
	row := Conversation(at.Row())
	seqs, threads := row.reminders(), row.reminderThreads()
	for i := range seqs.len() {
		if u, seq := seqs.at(i); parley.Seq(seq) == gone {
			threads = threads.with(u, int64(noThread), func(parley.UserID, int64) bool { return true })
		}
	}
	if !slices.Equal(threads, row.reminderThreads()) && enabled(tx, Version7) {
		replace(tx, at, row.withField(fieldReminderThreads, threads))
	}
}

func reminded(x Change, a accepted) Change {
	who := a.row.Member(x.Actor)
	if who.None() {
		return x
	}
	x.Type, x.User, x.Actor, x.value = ConversationUnread, x.Actor, parley.UserID{}, who.Counts().Unread()
	x.Seq, x.last = who.Read()+1, a.tx.Conversation(x.Conversation).Last()
	if enabled(a.tx, Version7) {
		w := who.Waiting()
		x.replies, x.thread = uint32(UnreadReplies(w.Threads)), who.lastReminder().thread
		blocked := (&Decoder{Rest: a.Body[TargetSize:]}).blockedCounts()
		x.value -= min(x.value, uint64(blocked.Timeline))
		x.replies -= min(x.replies, blocked.Replies)
		if x.thread == 0 { // the message itself counts, even if the member has read others since the proposer counted
			x.value = max(x.value, 1)
		} else {
			x.replies = max(x.replies, 1)
		}
		if i, ok := unreadThreads(w.Threads).find(x.thread); ok {
			x.Seq = min(x.Seq, w.Threads[i].First)
		}
	}
	return x
}

// Unread is the content of a ConversationUnread.
type Unread struct {
	Count, Total uint64          // without and with the replies in threads
	Among        parley.SeqRange // has what is unread in the timeline and in Thread
	Thread       parley.Seq      // where the message that caused it waits
}

// UnreadOf returns the content of a ConversationUnread.
func UnreadOf(c *Change) Unread {
	return Unread{c.value, c.value + uint64(c.replies), parley.SeqRange{From: c.Seq, To: c.last}, c.thread}
}
