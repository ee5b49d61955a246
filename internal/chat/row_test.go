package chat

import (
	"bytes"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// rowNow is a copy of a conversation's row.
func (w *world) rowNow(c parley.ConversationID) (row rules.Conversation) {
	w.t.Helper()
	w.check(w.engine.Look(w.t.Context(), w.engine.Partition(0, c), c, func(_ *engine.View, at *engine.Conversation) {
		row = bytes.Clone(at.Row())
	}))
	w.check(rules.CheckConversation(row))
	return row
}

// What a conversation costs in memory and on disk.
func TestRowSize(t *testing.T) {
	w := open(t, Options{})
	u := w.users(3)
	c := w.direct(u[0], u[1])
	w.say(u[0], c, "one")
	w.say(u[1], c, "two")
	w.mark(u[0], c, 2, 2)
	if n := len(w.rowNow(c)); n != 277 {
		t.Errorf("a direct conversation in which both wrote has a row of %d bytes, want 277", n)
	}
	g := w.group(u[0], u[1:]...)
	row := w.rowNow(g)
	w.say(u[2], g, "one")
	w.say(u[2], g, "two")
	if n := len(w.rowNow(g)) - len(row); n != engine.StreamSize {
		t.Errorf("a stream costs %d bytes, want %d", n, engine.StreamSize)
	}
	w.check(w.Leave(t.Context(), u[1].Identity, g))
	w.check(w.Add(t.Context(), u[0].Identity, g, u[1].User))
	w.check(w.Rename(t.Context(), u[0].Identity, g, "another title"))
	title := len("another title") - len(row.Info().Title)
	if n := len(w.rowNow(g)) - len(row); n != engine.StreamSize+rules.IntervalSize+title {
		t.Errorf("a stream, an interval and a longer title cost %d bytes", n)
	}
}

// The readers accept every row that passes the check.
func FuzzReadConversation(f *testing.F) {
	w := open(f, Options{})
	u := w.users(3)
	f.Add([]byte(w.rowNow(w.direct(u[0], u[1]))))
	f.Add([]byte(w.rowNow(w.group(u[0], u[1:]...))))
	f.Fuzz(func(_ *testing.T, b []byte) {
		if row := rules.Conversation(b); rules.CheckConversation(row) == nil {
			for i := range row.Members() {
				_, _ = new(Service).stateOf(goldenRoom, row.Place(i), 3), membersOf(row.Place(i), 0)
			}
		}
	})
}
