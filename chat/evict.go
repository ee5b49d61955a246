package chat

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// This file applies the commands of an erasure. Eraser appends them.

// closed reports whether one user of a direct conversation was erased.
func (c conversation) closed() bool { return c[atRowFlags]&flagClosed != 0 }

// applyRetire locks a user out until the erasure ends.
func applyRetire(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	u := d.user()
	switch {
	case !d.whole():
		return refuse(parley.BadRequest)
	case !known(tx, c, u) || retired(tx, u):
		return engine.Result{Repeat: true}
	}
	tx.Change(tx.Find(userKey(u))).(*user).retired = true
	return engine.Result{}
}

// retired reports whether a known user is being erased.
func retired(tx *engine.Tx, u parley.UserID) bool { return tx.Find(userKey(u)).Row().(*user).retired }

// evict marks a place as that of an erased user, after which nothing can be stored in their
// name. A direct conversation is closed; any other must have been left before.
func (m *Machine) evict(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, u := d.conversation(), d.user()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.NotMember)
	}
	who, _, ok := row.find(u)
	switch {
	case !ok || who.flag(flagErased):
		return engine.Result{Repeat: true, Version: row.version()}
	case row.full() || who.role() != 0 && row.kind() != parley.Direct:
		return refuse(parley.NotAllowed)
	}
	who = who.in(tx.Alter(at))
	who.setFlag(flagErased, true)
	if row = who.row; row.kind() != parley.Direct {
		return engine.Result{Version: row.version()}
	}
	if who.role() != 0 {
		who.setRole(0)
		row.setPresent(row.present() - 1)
		tx.Leave(u, id)
	}
	row[atRowFlags] |= flagClosed
	row.membersChanged()
	m.changed(tx, id, row)
	row = showBlockers(tx, at, 0)
	m.tell(tx, Told{Conversation: id, Version: row.version(), command: c, blockers: true}, row)
	return engine.Result{Version: row.version()}
}

// unreact removes the reaction of a user who need not be a member.
func (m *Machine) unreact(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	t := d.target()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, t.conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case row.full():
		return refuse(parley.NotAllowed)
	}
	x, unchanged := changeOf(tx, t.conversation, t.seq), engine.Result{Repeat: true, Version: row.version()}
	if !t.conversation.IsChannel() {
		i := slices.IndexFunc(x.reactions, func(r reaction) bool { return r.user == t.actor })
		if i < 0 {
			return unchanged
		}
		eraseEntry(tx, t.conversation, x.reactions[i].entry)
		x.reactions, t.kind = slices.Delete(x.reactions, i, i+1), x.kind
		return m.amended(tx, at, &x, c, &t, false)
	}
	f := followingOf(tx, t.conversation, t.actor)
	i := slices.IndexFunc(f.reacted, func(r reacted) bool { return r.seq == t.seq })
	if i < 0 {
		return unchanged
	}
	if !x.gone(t.seq) {
		x.count(f.reacted[i].emoji, -1)
		x.version = row.version() + 1 // as in reactInChannel
		x.store(tx, false)
	}
	f.reacted = slices.Delete(f.reacted, i, i+1)
	f.store(tx)
	return engine.Result{Version: unchanged.Version}
}

// applyRetract has the reason of a report erased from the disk.
func applyRetract(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, seq := d.conversation(), parley.Seq(d.u64())
	if !d.whole() || id != reportsOf(c.Tenant) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil || seq == 0 || seq > at.Last() {
		return refuse(parley.BadRequest)
	}
	tx.Erase(at, parley.SeqRange{From: seq, To: seq})
	return engine.Result{}
}
