package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// While a conversation is on hold, apply refuses each command that would destroy one of its messages, and
// Timers.Over is false. docs/internals/format/holds.md is the specification.

// Held reports whether the conversation is on hold.
func (c Conversation) Held() bool {
	b := c.fields().get(fieldHold)
	return b != nil && b[0] == 1
}

// Released reports whether the conversation's last hold has ended. An erasure may have left messages in it meanwhile.
func (c Conversation) Released() bool { return c.fields().has(fieldHold) && !c.Held() }

// AppendHold appends the body of a hold command. It begins like the other controls, with the backend as the actor.
func AppendHold(b []byte, c parley.ConversationID, on bool) []byte {
	return append(AppendActor(b, c, parley.UserID{}), byte(one(on)))
}

// hold puts a conversation on hold, or releases it.
func (m *Machine) hold(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, on := d.Conversation(), d.User(), d.U8()
	if !d.Whole() || !actor.IsZero() || on > 1 {
		return refuse(parley.BadRequest)
	}
	at, by, code := controller(tx, c, id, actor, parley.MayDeleteAny)
	switch {
	case code != parley.OK:
		return refuse(code)
	case by.Row.Held() == (on == 1):
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	row := by.Row.withField(fieldHold, []byte{on})
	if on == 0 { // whatever has become due meanwhile expires now
		row = row.planned(tx, at, uint32(tx.Time()/MinuteMicros))
	}
	row = replace(tx, at, row)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c}, row)
	return engine.Result{Version: row.Version()}
}

// expireHeld is expire in a conversation on hold. It only takes that off the agenda, until the release.
func expireHeld(tx *engine.Tx, at *engine.Conversation, row Conversation, x *Expiry) engine.Result {
	if x.Messages.From != 0 {
		return refuse(parley.Held)
	}
	return engine.Result{Version: replace(tx, at, row.planned(tx, at, 0)).Version()}
}

// planned moves a conversation on the agenda, and returns a copy of its row that says so.
func (c Conversation) planned(tx *engine.Tx, at *engine.Conversation, minute uint32) Conversation {
	t := c.Timers()
	tx.Plan(at, t.Due, minute)
	t.Due = minute
	return c.withTimers(t)
}
