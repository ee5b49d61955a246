package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A member who blocks the peer sees the conversation frozen at a version, and none of the
// peer's later edits. Deletions must still reach that member's devices, which requires a
// higher version. The cutoff then keeps the version at which the block began.

// cutoffLifted replaces the cutoff when the block ends. The member's devices have skipped
// versions, so they are given all amendments whatever version they name.
const cutoffLifted = parley.Version(CountMax)

// Cutoff returns 0 if the member never had one.
func (m Member) Cutoff() parley.Version {
	if m.Row.Kind() != parley.Direct {
		return 0
	}
	return m.Row.Info().cutoffs[m.index()]
}

func (m Member) withCutoff(tx *engine.Tx, at *engine.Conversation, v parley.Version) Member {
	i, texts := m.index(), m.Row.Info()
	texts.cutoffs[i] = v
	return replace(tx, at, m.Row.described(texts)).Place(i)
}

// keepCutoff must precede every change of a blocker's frozen version.
func (m Member) keepCutoff(tx *engine.Tx, at *engine.Conversation) Member {
	if v := m.Cutoff(); (v != 0 && v != cutoffLifted) || !enabled(tx, Version2) {
		return m
	}
	return m.withCutoff(tx, at, m.Left())
}

// showBlockers lets members who block the peer learn of the current version. With a
// sequence, only those who can read that message.
func showBlockers(tx *engine.Tx, at *engine.Conversation, seq parley.Seq) Conversation {
	row := Conversation(tx.Alter(at))
	if row.Kind() != parley.Direct || !enabled(tx, Version2) {
		return row
	}
	for i := range row.Members() {
		if who := row.Place(i); who.Role() != 0 && who.Flag(FlagBlocks) && (seq == 0 || who.BelongsAt(seq)) {
			who = who.keepCutoff(tx, at)
			row = who.Row
			who.setLeft(row.Version())
			touch(tx, at.ID(), who)
		}
	}
	return row
}
