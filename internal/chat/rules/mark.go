package rules

import (
	"math/bits"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// mark raises a member's watermarks.
func (m *Machine) mark(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	k := d.mark()
	if !d.Whole() || (k.Scope != parley.ReadFlat && !enabled(tx, Version6)) {
		return refuse(parley.BadRequest)
	}
	at, who := conversationOf(tx, c, k.Conversation, k.User)
	if who.None() && k.Conversation.IsChannel() {
		return m.markFollowing(tx, c, at, &k)
	}
	if who.None() {
		return refuse(parley.NotMember)
	}
	row, last := who.Row, at.Last()
	if k.Read > last || k.Delivered > last || k.Ordinal > row.Ordinal() || k.Own > who.Own() {
		return refuse(parley.BadRequest)
	}
	large := m.large(tx, row)
	delivered := max(k.Delivered, k.Read)
	if large {
		delivered = k.Read // no more is kept for members of a large group
	}
	rose := k.Read > who.Read()
	raises, threads := rose || delivered > who.Delivered(), row.HasThreads()
	clears := threads && (k.Scope == parley.ReadAll || (k.Scope == parley.ReadFlat && rose)) && who.UnreadThreadsUpTo(k.Read)
	switch {
	case !raises && !clears, who.Flag(FlagBlocks):
		return engine.Result{Repeat: true, Version: row.Version()}
	case row.Full():
		return refuse(parley.NotAllowed)
	}
	gone := uint32(0)
	if rose && k.Read < last && who.Gone() > 0 {
		if (k.Deletions != row.Deletions() || k.Gone > who.Gone()) && !mutant.On(mutant.StaleMarkTaken) {
			return refuse(parley.Unavailable) // something was deleted since that was looked up
		}
		gone = k.Gone
	}
	if clears {
		who = who.clearThreads(tx, at, k.Read)
	}
	before := who.Delivered()
	who = who.in(tx.Alter(at))
	row = who.Row
	if !mutant.On(mutant.MarkFalls) {
		delivered = max(who.Delivered(), delivered)
	}
	who.setDelivered(delivered)
	if rose {
		who.setRead(k.Read, k.Ordinal, k.Own)
		who.setGone(gone)
		who.SetFlag(FlagUnread|FlagConcealed, false)
		if n := who.mentionsUpTo(k.Read); n > 0 {
			free := who.forgetMentions(0, n)
			who = who.in(tx.Resize(at, len(row)-free))
			row = who.Row
		}
	}
	m.changed(tx, k.Conversation, row)
	if rose {
		emitRead(tx, &k, row)
	}
	if clears && !rose { // the state
		m.tell(tx, Told{Conversation: k.Conversation, Version: row.Version(), command: c, only: k.User}, row)
	}
	if !raises {
		return engine.Result{Version: row.Version()}
	}
	if t := m.next(tx); t != nil {
		t.Conversation, t.Version, t.HasThreads, t.command = k.Conversation, row.Version(), threads, c
		t.Marker, t.Marks, t.ReadRose, t.Delivered, t.Last = k.User, who.ShownMarks(), rose, delivered > before, last
		if large {
			t.only = k.User // the others ask: each telling all would be the square of the members
		}
		m.effects.complete(tx, t, row)
	}
	return engine.Result{Version: row.Version()}
}

// GoneIn is how many messages of a range, in a block from first on, counted and are gone.
func (a *AmendedMessage) GoneIn(r parley.SeqRange, first parley.Seq) uint32 {
	switch {
	case a.Place == PlaceExpired && !a.Author.IsZero(): // zero stands for thread-only replies
		return uint32(bits.OnesCount64(a.expired & BitsOf(r, first)))
	case a.Flags&flagCounted != 0 && r.Contains(first+parley.Seq(a.Place)):
		return 1
	}
	return 0
}
