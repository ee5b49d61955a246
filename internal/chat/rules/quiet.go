package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// ImportedAuthor finds the author of an imported message who has left the conversation.
func ImportedAuthor(row Conversation, body []byte) Member {
	if _, what := peekExtras(body); what&extraImported == 0 || row.Kind() == parley.Direct {
		return Member{}
	}
	m, _, ok := row.Find(parley.UserID(body[16:]))
	if !ok || m.Flag(FlagErased) {
		return Member{}
	}
	return m
}

// readQuietly advances to a quiet message the members who had nothing unread before it.
// The message is already counted in the row, if it counts.
func readQuietly(tx *engine.Tx, at *engine.Conversation, from parley.UserID, seq parley.Seq, counts bool) {
	row := Conversation(tx.Alter(at))
	for i := range row.Members() {
		who := row.Place(i)
		if who.Mentions() > 0 && row.HasThreads() { // a thread-only reply can mention a member whose count is 0
			continue
		}
		if who.Role() != 0 && !who.Flag(FlagBlocks) && who.Counts().Unread() == one(counts && who.User() != from) {
			who.setDelivered(seq)
			who.setRead(seq, row.Ordinal(), who.Own())
			who.setGone(0)
		}
	}
}
