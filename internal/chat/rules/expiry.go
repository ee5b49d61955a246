package rules

import (
	"math/bits"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Expiry is a command that says of messages that their time is over, and when something
// else of the conversation is due. All of it are facts that stand, so that whoever proposes
// it can look them up:
//
//	conversation (16) from (8) to (8) seen (8) next (4)
//	sent: to its end, each user (16) and which of the block (8)
//	[thread (5)]
//
// The messages are the first ones of a term, and of one block of AmendedTogether. Where from
// and to are 0 there are none. seen is the last message when it was looked up, and next the
// minute for which the conversation is planned then; 0 is none.
type Expiry struct {
	Conversation parley.ConversationID
	Messages     parley.SeqRange
	Seen         parley.Seq
	Next         uint32
	Sent         []Authored // of the messages, those that users have sent; thread-only replies have the zero user
	Thread       parley.Seq // the root of all replies among them, or 0
}

// Authored is which messages of a block are a user's: a bit each, the lowest for the first.
type Authored struct {
	User  parley.UserID
	Which uint64
}

// Add extends the messages by the next one of their block. It reports false, and adds nothing, for a reply
// in a second thread, because a command can load the row of only one.
func (x *Expiry) Add(m *engine.Message) bool {
	if m.Kind != KindSend { // system messages stay
		x.Messages.To = m.Seq
		return true
	}
	from, _, _, _ := SendOf(m.Body)
	root, only := replyOf(m.Body)
	if root != 0 && x.Thread != 0 && root != x.Thread {
		return false
	}
	if only {
		from = parley.UserID{}
	}
	i := slices.IndexFunc(x.Sent, func(a Authored) bool { return a.User == from })
	if i < 0 {
		i = len(x.Sent)
		x.Sent = append(x.Sent, Authored{User: from})
	}
	x.Sent[i].Which |= 1 << (m.Seq % AmendedTogether)
	x.Messages.To, x.Thread = m.Seq, max(x.Thread, root)
	return true
}

// AppendTo appends the body of an expire command.
func (x *Expiry) AppendTo(b []byte) []byte {
	b = AppendU64(AppendU64(append(b, x.Conversation[:]...), uint64(x.Messages.From)), uint64(x.Messages.To))
	b = AppendU32(AppendU64(b, uint64(x.Seen)), x.Next)
	for _, a := range x.Sent {
		b = AppendU64(append(b, a.User[:]...), a.Which)
	}
	return appendRoot(b, x.Thread)
}

func (d *Decoder) expiry() *Expiry {
	x := &Expiry{Conversation: d.Conversation(), Messages: parley.SeqRange{From: parley.Seq(d.U64()), To: parley.Seq(d.U64())}}
	x.Seen, x.Next = parley.Seq(d.U64()), d.U32()
	for len(d.Rest) > 0 && !d.Bad {
		x.Sent = append(x.Sent, Authored{d.User(), d.U64()})
		x.Thread = d.root()
	}
	return x
}

// valid reports whether the messages stand in one block, and what is said of them is of them.
func (x *Expiry) valid() bool {
	first, all := x.Messages.From/AmendedTogether*AmendedTogether, uint64(0)
	for _, a := range x.Sent {
		if a.Which == 0 || a.Which&(all|^BitsOf(x.Messages, first)) != 0 {
			return false
		}
		all |= a.Which
	}
	if x.Messages.From == 0 {
		return x.Messages.To == 0 && len(x.Sent) == 0
	}
	return !x.Messages.Empty() && x.Messages.To < first+AmendedTogether && x.Messages.To <= x.Seen
}

// expire takes messages away for everybody, with all that was changed about them. They keep
// their sequences, and count as unread no longer.
func (m *Machine) expire(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	x := d.expiry()
	if !d.Whole() || !x.valid() || (x.Thread != 0 && !enabled(tx, Version6)) {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, x.Conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case x.Seen > at.Last():
		return refuse(parley.BadRequest)
	case row.Full():
		return refuse(parley.NotAllowed)
	case row.Held():
		return expireHeld(tx, at, row, x)
	}
	t, was := row.Timers(), row.Timers().Due
	if !t.expired(x.Messages) {
		return engine.Result{Repeat: true, Version: row.Version()} // or one before them is missing
	}
	t.Due = x.Next
	if at.Last() > x.Seen { // nobody has looked at what came since
		t.Due = MinuteAfter(tx.Time()) + 1
	}
	tx.Plan(at, was, t.Due)
	row = replace(tx, at, row.withTimers(t))
	if len(x.Sent) == 0 {
		return engine.Result{Version: row.Version()}
	}
	listed := len(row.fields().get(fieldListed))
	y := blockOf(tx, x.Conversation, x.Messages.From)
	fresh := y.expire(tx, at, x)
	if len(fresh) == 0 {
		return engine.Result{Version: row.Version()}
	}
	for _, r := range fresh {
		closeReplies(tx, c.Tenant, x.Conversation, r)
	}
	row = tx.Alter(at)
	m.changed(tx, x.Conversation, row)
	row.setAmended(row.Version())
	y.store(tx, false)
	wereUnread := x.Thread != 0 && removeReplies(tx, at, x.Thread, x.Messages)
	row = showBlockers(tx, at, 0)
	m.tell(tx, Told{Conversation: x.Conversation, Version: row.Version(), command: c, Expired: fresh, blockers: true}, row)
	if wereUnread || len(row.fields().get(fieldListed)) != listed { // the members' states have changed
		m.tell(tx, Told{Conversation: x.Conversation, Version: row.Version(), command: c}, row)
	}
	return engine.Result{Version: row.Version()}
}

// expire takes what was changed about the messages out of a block, notes in its place whose
// they were, and has all their bodies leave the disk. It returns those that had not expired
// before.
func (x *change) expire(tx *engine.Tx, at *engine.Conversation, e *Expiry) []parley.SeqRange {
	first, before := e.Messages.From/AmendedTogether*AmendedTogether, x.list.Expired()
	for _, a := range e.Sent {
		fresh := a.Which &^ before
		for rest := fresh; rest != 0; rest &= rest - 1 {
			seq := first + parley.Seq(bits.TrailingZeros64(rest))
			i, changed := x.list.Find(seq)
			if !changed || x.list[i].Flags&FlagDeleted == 0 {
				uncount(tx, at, &Target{Seq: seq, Author: a.User}, !a.User.IsZero())
			}
			if changed {
				x.AmendedMessage = &x.list[i]
				x.eraseEdits(tx, e.Conversation, seq)
				x.dropAnnotations(tx, at, seq)
				x.list = slices.Delete(x.list, i, i+1)
			}
		}
		if fresh != 0 {
			x.list = x.list.withExpired(a.User, fresh)
		}
	}
	fresh := RangesOf(x.list.Expired()&^before, first)
	for _, r := range fresh {
		tx.Erase(at, r)
	}
	return fresh
}

// Expired are those messages of a block whose time is over.
func (list AmendedBlock) Expired() (which uint64) {
	for i := len(list) - 1; i >= 0 && list[i].Place == PlaceExpired; i-- {
		which |= list[i].expired
	}
	return which
}

// withExpired notes that some of a user's have.
func (list AmendedBlock) withExpired(u parley.UserID, which uint64) AmendedBlock {
	i := len(list)
	for i > 0 && list[i-1].Place == PlaceExpired && CompareUsers(list[i-1].Author, u) >= 0 {
		i--
	}
	if i < len(list) && list[i].Place == PlaceExpired && list[i].Author == u {
		list[i].expired |= which
		return list
	}
	return slices.Insert(list, i, AmendedMessage{Place: PlaceExpired, Author: u, expired: which})
}

// RangesOf are the sequences that have a bit, in a block from first on.
func RangesOf(which uint64, first parley.Seq) (list []parley.SeqRange) {
	for which != 0 {
		from := bits.TrailingZeros64(which)
		n := bits.TrailingZeros64(^(which >> from))
		list = append(list, parley.SeqRange{From: first + parley.Seq(from), To: first + parley.Seq(from+n) - 1})
		which &^= (1<<n - 1) << from
	}
	return list
}

// BitsOf are those of the sequences of a range, in a block from first on.
func BitsOf(r parley.SeqRange, first parley.Seq) uint64 {
	r.From, r.To = max(r.From, first), min(r.To, first+AmendedTogether-1)
	if r.Empty() {
		return 0
	}
	return (1<<r.Len() - 1) << (r.From - first)
}
