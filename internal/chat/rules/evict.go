package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// This file applies the commands of an erasure. Eraser appends them.

// Closed reports whether one user of a direct conversation was erased.
func (c Conversation) Closed() bool { return c[atRowFlags]&flagClosed != 0 }

// retire locks a user out until the erasure ends.
func (*Machine) retire(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u := d.User()
	switch {
	case !d.Whole():
		return refuse(parley.BadRequest)
	case !known(tx, c, u) || retired(tx, u):
		return engine.Result{Repeat: true}
	}
	tx.Change(tx.Find(UserKey(u))).(*User).Retired = true
	return engine.Result{}
}

// retired reports whether a known user is being erased.
func retired(tx *engine.Tx, u parley.UserID) bool { return tx.Find(UserKey(u)).Row().(*User).Retired }

// evict marks a place as that of an erased user, after which nothing can be stored in their
// name. A direct conversation is closed; any other must have been left before.
func (m *Machine) evict(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, u := d.Conversation(), d.User()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.NotMember)
	}
	who, _, ok := row.Find(u)
	switch {
	case !ok && id.IsChannel():
		return evictFollower(tx, id, row, u)
	case !ok || who.Flag(FlagErased):
		return engine.Result{Repeat: true, Version: row.Version()}
	case row.Full() || (who.Role() != 0 && row.Kind() != parley.Direct):
		return refuse(parley.NotAllowed)
	}
	who = who.in(tx.Alter(at)).clearThreads(tx, at, CountMax)
	who.SetFlag(FlagErased, true)
	row = who.Row
	if row.Kind() != parley.Direct {
		return engine.Result{Version: row.Version()}
	}
	if who.Role() != 0 {
		who.setRole(0)
		row.setPresent(row.Present() - 1)
		tx.Leave(u, id)
	}
	row[atRowFlags] |= flagClosed
	row.membersChanged()
	m.changed(tx, id, row)
	row = showBlockers(tx, at, 0)
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c, blockers: true}, row)
	return engine.Result{Version: row.Version()}
}

// unreact removes the reaction of a user who need not be a member.
func (m *Machine) unreact(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, t.Conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case row.Full():
		return refuse(parley.NotAllowed)
	case row.Held():
		return refuse(parley.Held)
	}
	x, unchanged := changeOf(tx, t.Conversation, t.Seq), engine.Result{Repeat: true, Version: row.Version()}
	if !t.Conversation.IsChannel() {
		i := slices.IndexFunc(x.Reactions, func(r Reaction) bool { return r.User == t.Actor })
		if i < 0 {
			return unchanged
		}
		eraseEntry(tx, t.Conversation, x.Reactions[i].Entry)
		x.Reactions, t.Kind = slices.Delete(x.Reactions, i, i+1), x.Kind
		return m.amended(tx, at, &x, c, &t, false)
	}
	f := followingOf(tx, t.Conversation, t.Actor)
	i := slices.IndexFunc(f.Reacted, func(r Reacted) bool { return r.Seq == t.Seq })
	if i < 0 {
		return unchanged
	}
	if !x.gone(t.Seq) {
		x.count(f.Reacted[i].Emoji, -1)
		x.Version = row.Version() + 1 // as in reactInChannel
		m.tellTotals(tx, &t, &x, row)
		x.store(tx, false)
	}
	f.Reacted = slices.Delete(f.Reacted, i, i+1)
	f.store(tx)
	return engine.Result{Version: unchanged.Version}
}

// retract has the reason of a report erased from the disk.
func (*Machine) retract(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, seq := d.Conversation(), parley.Seq(d.U64())
	if !d.Whole() || id != ReportsOf(c.Tenant) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil || seq == 0 || seq > at.Last() {
		return refuse(parley.BadRequest)
	}
	tx.Erase(at, parley.SeqRange{From: seq, To: seq})
	return engine.Result{}
}
