package verify

import "github.com/parleychat/parley"

// hold is the command of docs/internals/format/holds.md.
type hold struct {
	conversation parley.ConversationID
	actor        parley.UserID
	on           bool
}

func (b *hold) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case !m.allows(c, rules9):
		return 0, parley.Unsupported
	case !b.actor.IsZero():
		return 0, parley.BadRequest
	}
	conv, _, code := m.controller(c, b.conversation, b.actor, parley.MayDeleteAny)
	if code == parley.OK {
		conv.Controls.Hold = b.on
	}
	return 0, code
}
