package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// ReactionTotals are the counts of the reactions to a message in a room.
type ReactionTotals struct {
	Seq       parley.Seq
	Reactions []parley.Reaction
}

// TotalsOf returns the counts that are all a notification has to say, or nil. They may be kept.
func TotalsOf(t *Told) *ReactionTotals { return t.totals }

// tellTotals reports a message's new counts if its channel is a room. They raise no version.
func (m *Machine) tellTotals(tx *engine.Tx, t *Target, x *change, row Conversation) {
	if row.Room() {
		totals := &ReactionTotals{t.Seq, slices.Clone(x.Counts)}
		m.tell(tx, Told{Conversation: t.Conversation, Version: row.Version(), totals: totals}, row)
	}
}
