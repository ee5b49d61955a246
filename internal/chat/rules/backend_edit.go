package rules

import (
	"cmp"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// editAny is an edit without an actor: the backend's. It can change any plaintext message,
// whatever its age, and also if its author has left.
func (m *Machine) editAny(tx *engine.Tx, c *engine.Command, t *Target, r *Revision) engine.Result {
	at, row := conversationIn(tx, c, t.Conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case t.Seq == 0 || t.Seq > at.Last() || !t.Kind.BySender():
		return refuse(parley.BadRequest)
	}
	x, hash := changeOf(tx, t.Conversation, t.Seq), r.hash()
	switch {
	case x.gone(t.Seq) || t.Seq <= row.Floor():
		return refuse(parley.TooLate)
	case row.Full() || isOpen(tx, c, t):
		return refuse(parley.NotAllowed)
	case row.Encrypted():
		return refuse(parley.Encrypted)
	case x.Edit != 0 && x.hash == hash:
		return engine.Result{Repeat: true, Version: row.Version()}
	case r.size() > int(m.obeyed(tx).BodyMax) || !x.fits(AmendedTogether):
		return refuse(parley.TooLarge)
	case x.outdates(c.Kind, r):
		return refuse(parley.Unavailable)
	}
	x.hash = hash
	x.noteCard(r)
	if !r.Quiet {
		x.AmendedMessage.at = cmp.Or(r.Imported, tx.Time())
	} else if x.edits() == 0 { // it may be the time at which a streamed reply was finished
		x.AmendedMessage.at = 0
	}
	return m.amended(tx, at, &x, c, t, true)
}
