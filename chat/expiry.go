package chat

import (
	"math/bits"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// expiry is a command that says of messages that their time is over, and when something
// else of the conversation is due. All of it are facts that stand, so that whoever proposes
// it can look them up:
//
//	conversation (16) from (8) to (8) seen (8) next (4)
//	sent: to its end, each user (16) and which of the block (8)
//
// The messages are the first ones of a term, and of one block of amendedTogether. Where from
// and to are 0 there are none. seen is the last message when it was looked up, and next the
// minute for which the conversation is planned then; 0 is none.
type expiry struct {
	conversation parley.ConversationID
	messages     parley.SeqRange
	seen         parley.Seq
	next         uint32
	sent         []authored // of the messages, those that users have sent
}

// authored is which messages of a block are a user's: a bit each, the lowest for the first.
type authored struct {
	user  parley.UserID
	which uint64
}

func (x *expiry) appendTo(b []byte) []byte {
	b = appendU64(appendU64(append(b, x.conversation[:]...), uint64(x.messages.From)), uint64(x.messages.To))
	b = appendU32(appendU64(b, uint64(x.seen)), x.next)
	for _, a := range x.sent {
		b = appendU64(append(b, a.user[:]...), a.which)
	}
	return b
}

func (d *decoder) expiry() *expiry {
	x := &expiry{conversation: d.conversation(), messages: parley.SeqRange{From: parley.Seq(d.u64()), To: parley.Seq(d.u64())}}
	x.seen, x.next = parley.Seq(d.u64()), d.u32()
	for len(d.b) > 0 && !d.bad {
		x.sent = append(x.sent, authored{d.user(), d.u64()})
	}
	return x
}

// valid reports whether the messages stand in one block, and what is said of them is of them.
func (x *expiry) valid() bool {
	first, all := x.messages.From/amendedTogether*amendedTogether, uint64(0)
	for _, a := range x.sent {
		if a.which == 0 || a.which&(all|^bitsOf(x.messages, first)) != 0 {
			return false
		}
		all |= a.which
	}
	if x.messages.From == 0 {
		return x.messages.To == 0 && len(x.sent) == 0
	}
	return !x.messages.Empty() && x.messages.To < first+amendedTogether && x.messages.To <= x.seen
}

// expire takes messages away for everybody, with all that was changed about them. They keep
// their sequences, and count as unread no longer.
func (m *Machine) expire(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	x := d.expiry()
	if !d.whole() || !x.valid() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, x.conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case x.seen > at.Last():
		return refuse(parley.BadRequest)
	case row.full():
		return refuse(parley.NotAllowed)
	}
	t, was := row.timers(), row.timers().due
	if !t.expired(x.messages) {
		return engine.Result{Repeat: true, Version: row.version()} // or one before them is missing
	}
	if t.due = x.next; at.Last() > x.seen { // nobody has looked at what came since
		t.due = minuteAfter(tx.Time()) + 1
	}
	tx.Plan(at, was, t.due)
	row = replace(tx, at, row.withTimers(t))
	if len(x.sent) == 0 {
		return engine.Result{Version: row.version()}
	}
	y := blockOf(tx, x.conversation, x.messages.From)
	fresh := y.expire(tx, at, x)
	if len(fresh) == 0 {
		return engine.Result{Version: row.version()}
	}
	row = tx.Alter(at)
	m.changed(tx, x.conversation, row)
	row.setAmended(row.version())
	y.store(tx, false)
	row = showBlockers(tx, at, 0)
	m.tell(tx, Told{Conversation: x.conversation, Version: row.version(), command: c, Expired: fresh, blockers: true}, row)
	return engine.Result{Version: row.version()}
}

// expire takes what was changed about the messages out of a block, notes in its place whose
// they were, and has all their bodies leave the disk. It returns those that had not expired
// before.
func (x *change) expire(tx *engine.Tx, at *engine.Conversation, e *expiry) []parley.SeqRange {
	first, before := e.messages.From/amendedTogether*amendedTogether, x.list.expired()
	for _, a := range e.sent {
		fresh := a.which &^ before
		for rest := fresh; rest != 0; rest &= rest - 1 {
			seq := first + parley.Seq(bits.TrailingZeros64(rest))
			i, changed := x.list.find(seq)
			if !changed || x.list[i].flags&flagDeleted == 0 {
				uncount(tx, at, &target{seq: seq, author: a.user})
			}
			if changed {
				x.amendment = &x.list[i]
				x.eraseEdits(tx, e.conversation, seq)
				x.list = slices.Delete(x.list, i, i+1)
			}
		}
		if fresh != 0 {
			x.list = x.list.withExpired(a.user, fresh)
		}
	}
	fresh := rangesOf(x.list.expired()&^before, first)
	for _, r := range fresh {
		tx.Erase(at, r)
	}
	return fresh
}

// expired are those messages of a block whose time is over.
func (list amendments) expired() (which uint64) {
	for i := len(list) - 1; i >= 0 && list[i].place == placeExpired; i-- {
		which |= list[i].expired
	}
	return which
}

// withExpired notes that some of a user's have.
func (list amendments) withExpired(u parley.UserID, which uint64) amendments {
	i := len(list)
	for i > 0 && list[i-1].place == placeExpired && compareUsers(list[i-1].author, u) >= 0 {
		i--
	}
	if i < len(list) && list[i].place == placeExpired && list[i].author == u {
		list[i].expired |= which
		return list
	}
	return slices.Insert(list, i, amendment{place: placeExpired, author: u, expired: which})
}

// rangesOf are the sequences that have a bit, in a block from first on.
func rangesOf(which uint64, first parley.Seq) (list []parley.SeqRange) {
	for which != 0 {
		from := bits.TrailingZeros64(which)
		n := bits.TrailingZeros64(^(which >> from))
		list = append(list, parley.SeqRange{From: first + parley.Seq(from), To: first + parley.Seq(from+n) - 1})
		which &^= (1<<n - 1) << from
	}
	return list
}

// bitsOf are those of the sequences of a range, in a block from first on.
func bitsOf(r parley.SeqRange, first parley.Seq) uint64 {
	r.From, r.To = max(r.From, first), min(r.To, first+amendedTogether-1)
	if r.Empty() {
		return 0
	}
	return (1<<r.Len() - 1) << (r.From - first)
}
