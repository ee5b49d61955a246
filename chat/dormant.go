package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A block is stored in the direct conversation of the two users, so blocking a stranger
// creates one. That conversation is dormant: the stranger has a place without a role, and
// therefore gets no push and no list entry. It wakes when either user starts to use it.

func (c conversation) dormant() bool { return c[atRowFlags]&flagDormant != 0 }

// dormantListOf names the list of the dormant conversations in which a user is the
// stranger. Only erasure reads it.
func dormantListOf(u parley.UserID) parley.UserID {
	return parley.UserID(companion('d', parley.ConversationID{}, u))
}

func (c conversation) makeDormant(tx *engine.Tx, id parley.ConversationID, stranger parley.UserID) {
	c.member(stranger).setRole(0)
	c.setPresent(1)
	c[atRowFlags] |= flagDormant
	tx.Touch(dormantListOf(stranger), id, 0)
}

// admit gives the stranger of a dormant conversation a role and a list entry.
func (m member) admit(tx *engine.Tx, id parley.ConversationID) {
	if m.role() == 0 {
		m.setRole(parley.RoleMember)
		m.row.setPresent(m.row.present() + 1)
		touch(tx, id, m)
	}
}

func (c conversation) wake(tx *engine.Tx, id parley.ConversationID) {
	c[atRowFlags] &^= flagDormant
	c.setActive(tx.Time())
	c.place(0).admit(tx, id)
	c.place(1).admit(tx, id)
}

// reopen applies the creation of a direct conversation that exists.
func (m *Machine) reopen(tx *engine.Tx, c *engine.Command, at *engine.Conversation, actor parley.UserID, flags uint8) engine.Result {
	row, id := conversation(at.Row()), at.ID()
	by, _, _ := row.find(actor)
	unchanged := engine.Result{Repeat: true, Version: row.version()}
	switch {
	case by.none() || row.kind() != parley.Direct || row.closed() || row.full():
		return unchanged
	case flags == createDormant && by.role() == 0: // the stranger blocks too
		by.in(tx.Alter(at)).admit(tx, id)
		m.tell(tx, Told{Conversation: id, Version: unchanged.Version, command: c, only: actor}, at.Row())
		return engine.Result{Version: unchanged.Version}
	case flags == createDormant, flags == 0 && by.flag(flagBlocks):
		return unchanged
	}
	participants := []parley.UserID{actor}
	if flags == createByBackend {
		participants = append(participants, by.peer().user())
	}
	if !row.dormant() {
		if by.flag(flagTookPart) && (flags == 0 || by.peer().flag(flagTookPart)) {
			return unchanged
		}
		conversation(tx.Alter(at)).takePart(participants...)
		return engine.Result{Version: unchanged.Version}
	}
	row = tx.Alter(at)
	row.wake(tx, id)
	row.takePart(participants...)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.version(), command: c}, row)
	return engine.Result{Version: row.version()}
}

// peer returns the other place of a direct conversation.
func (m member) peer() member { return m.row.place(1 - m.index()) }

func (m member) index() int { return (m.at - m.row.places()) / memberSize }
