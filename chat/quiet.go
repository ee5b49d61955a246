package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// importedAuthor finds the author of an imported message who has left the conversation.
func importedAuthor(row conversation, body []byte) member {
	if body[sendHeaderSize-1]&extrasBit == 0 || len(body) == sendHeaderSize || body[sendHeaderSize]&extraImported == 0 || row.kind() == parley.Direct {
		return member{}
	}
	m, _, ok := row.find(parley.UserID(body[16:]))
	if !ok || m.flag(flagErased) {
		return member{}
	}
	return m
}

// readQuietly advances to a quiet message the members who had nothing unread before it.
// The message is already counted in the row.
func readQuietly(tx *engine.Tx, at *engine.Conversation, from parley.UserID, seq parley.Seq) {
	row := conversation(tx.Alter(at))
	for i := range row.members() {
		who := row.place(i)
		if who.role() != 0 && !who.flag(flagBlocks) && who.counts().Unread() == one(who.user() != from) {
			who.setDelivered(seq)
			who.setRead(seq, row.ordinal(), who.own())
			who.setGone(0)
		}
	}
}
