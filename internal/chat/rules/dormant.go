package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A block is stored in the direct conversation of the two users, so blocking a stranger
// creates one. That conversation is dormant: the stranger has a place without a role, and
// therefore gets no push and no list entry. It wakes when either user starts to use it.

// Dormant reports whether the conversation exists only to store a block.
func (c Conversation) Dormant() bool { return c[atRowFlags]&flagDormant != 0 }

// DormantListOf names the list of the dormant conversations in which a user is the
// stranger. Only erasure reads it.
func DormantListOf(u parley.UserID) parley.UserID {
	return parley.UserID(CompanionID('d', parley.ConversationID{}, u))
}

func (c Conversation) makeDormant(tx *engine.Tx, id parley.ConversationID, stranger parley.UserID) {
	c.Member(stranger).setRole(0)
	c.setPresent(1)
	c[atRowFlags] |= flagDormant
	tx.Touch(DormantListOf(stranger), id, 0)
}

// admit gives the stranger of a dormant conversation a role and a list entry.
func (m Member) admit(tx *engine.Tx, id parley.ConversationID) {
	if m.Role() == 0 {
		m.setRole(parley.RoleMember)
		m.Row.setPresent(m.Row.Present() + 1)
		touch(tx, id, m)
	}
}

func (c Conversation) wake(tx *engine.Tx, id parley.ConversationID) {
	c[atRowFlags] &^= flagDormant
	c.setActive(tx.Time())
	c.Place(0).admit(tx, id)
	c.Place(1).admit(tx, id)
}

// reopen applies the creation of a direct conversation that exists.
func (m *Machine) reopen(tx *engine.Tx, c *engine.Command, at *engine.Conversation, actor parley.UserID, flags uint8) engine.Result {
	row, id := Conversation(at.Row()), at.ID()
	by, _, _ := row.Find(actor)
	unchanged := engine.Result{Repeat: true, Version: row.Version()}
	switch {
	case by.None() || row.Kind() != parley.Direct || row.Closed() || row.Full():
		return unchanged
	case flags == CreateDormant && by.Role() == 0: // the stranger blocks too
		by.in(tx.Alter(at)).admit(tx, id)
		m.tell(tx, Told{Conversation: id, Version: unchanged.Version, command: c, only: actor}, at.Row())
		return engine.Result{Version: unchanged.Version}
	case flags == CreateDormant, flags == 0 && by.Flag(FlagBlocks):
		return unchanged
	}
	participants := []parley.UserID{actor}
	if flags == CreateByBackend {
		participants = append(participants, by.Peer().User())
	}
	if !row.Dormant() {
		if by.Flag(flagTookPart) && (flags == 0 || by.Peer().Flag(flagTookPart)) {
			return unchanged
		}
		Conversation(tx.Alter(at)).takePart(participants...)
		return engine.Result{Version: unchanged.Version}
	}
	row = tx.Alter(at)
	row.wake(tx, id)
	row.takePart(participants...)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c}, row)
	return engine.Result{Version: row.Version()}
}

// Peer returns the other place of a direct conversation.
func (m Member) Peer() Member { return m.Row.Place(1 - m.index()) }

func (m Member) index() int { return (m.At - m.Row.Places()) / memberSize }
