package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A member who blocks the peer sees the conversation frozen at a version, and none of the
// peer's later edits. Deletions must still reach that member's devices, which requires a
// higher version. The cutoff then keeps the version at which the block began.

// cutoffLifted replaces the cutoff when the block ends. The member's devices have skipped
// versions, so they are given all amendments whatever version they name.
const cutoffLifted = parley.Version(most)

// cutoff returns 0 if the member never had one.
func (m member) cutoff() parley.Version {
	if m.row.kind() != parley.Direct {
		return 0
	}
	return m.row.info().cutoffs[m.index()]
}

func (m member) withCutoff(tx *engine.Tx, at *engine.Conversation, v parley.Version) member {
	i, texts := m.index(), m.row.info()
	texts.cutoffs[i] = v
	return replace(tx, at, m.row.described(texts)).place(i)
}

// keepCutoff must precede every change of a blocker's frozen version.
func (m member) keepCutoff(tx *engine.Tx, at *engine.Conversation) member {
	if v := m.cutoff(); v != 0 && v != cutoffLifted || !enabled(tx, rules2) {
		return m
	}
	return m.withCutoff(tx, at, m.left())
}

// showBlockers lets members who block the peer learn of the current version. With a
// sequence, only those who can read that message.
func showBlockers(tx *engine.Tx, at *engine.Conversation, seq parley.Seq) conversation {
	row := conversation(tx.Alter(at))
	if row.kind() != parley.Direct || !enabled(tx, rules2) {
		return row
	}
	for i := range row.members() {
		if who := row.place(i); who.role() != 0 && who.flag(flagBlocks) && (seq == 0 || who.belongsAt(seq)) {
			who = who.keepCutoff(tx, at)
			row = who.row
			who.setLeft(row.version())
			touch(tx, at.ID(), who)
		}
	}
	return row
}
