package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// noteMentions records whom a new message mentions, and returns the row.
func noteMentions(tx *engine.Tx, at *engine.Conversation, from parley.UserID, seq parley.Seq, x *parley.Extras) Conversation {
	row := Conversation(tx.Alter(at))
	if x.ThreadOnly && enabled(tx, Version7) { // countReply records those
		return row
	}
	if !x.MentionsEveryone || row.limitedSize()+row.Present()*mentionSize > growMax {
		return mention(tx, at, from, seq, x.Mentions)
	}
	// One pass builds the new row. An insertion for each member would move the row's bytes as often.
	b := builder{places: append(make([]byte, 0, len(row)+row.Present()*mentionSize), row[:row.Places()]...)}
	for i := range row.Members() {
		who := row.Place(i)
		b.keep(who)
		if who.Role() != 0 && who.User() != from && who.Read() < seq && who.Mentions() < MentionsMax {
			b.parts = append40(b.parts, uint64(seq))
			b.places[b.last().At+atMentions]++
		}
	}
	return replace(tx, at, append(append(b.places, b.parts...), row.unreadEntries()...))
}
