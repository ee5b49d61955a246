package chat

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// rowNow is a copy of a conversation's row.
func (w *world) rowNow(c parley.ConversationID) (row conversation) {
	w.t.Helper()
	w.check(w.engine.Look(w.t.Context(), w.engine.Partition(0, c), c, func(_ *engine.View, at *engine.Conversation) {
		row = bytes.Clone(at.Row())
	}))
	w.check(checkConversation(row))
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
	title := len("another title") - len(row.info().title)
	if n := len(w.rowNow(g)) - len(row); n != engine.StreamSize+intervalSize+title {
		t.Errorf("a stream, an interval and a longer title cost %d bytes", n)
	}
}

// A group with endless coming and going has a row that a segment can hold.
func TestRowIsBounded(t *testing.T) {
	row := newConversation(0, parley.Group, info{}, 0)
	joins := 0
	for seq, base := parley.Seq(1), 0; ; seq, base = seq+1, base+500 {
		users := make([]parley.UserID, 500)
		for i := range users {
			binary.BigEndian.PutUint32(users[i][:], uint32(base/intervalsMax/500*500+i))
		}
		fresh, places, code := newcomers(row, users)
		if code != parley.OK {
			t.Fatal(code)
		}
		if !row.mayGrow(len(fresh), places) {
			break
		}
		row = row.joined(fresh, seq)
		for _, u := range users {
			row.member(u).end(seq)
		}
		joins += len(fresh)
	}
	if len(row) > growMax || len(row) < growMax/10*9 || joins < 90_000 {
		t.Errorf("a row of %d bytes after %d joins, at most %d", len(row), joins, growMax)
	}
}

// One history of joins, leaves and sends gives one row, whichever way it was put
// together, and each part of it is found again.
func TestRowHoldsEachMember(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	row := newConversation(3, parley.Group, info{title: "title"}, 7)
	belongs := make(map[parley.UserID][]parley.SeqRange)
	streams := make(map[parley.UserID]parley.Number)
	user := func() parley.UserID { return parley.UserID{byte(rng.IntN(256)), byte(rng.IntN(3))} }
	for seq := parley.Seq(1); seq < 3000; seq++ {
		u := user()
		m := row.member(u)
		switch {
		case m.none():
			joined := []parley.UserID{u}
			if other := user(); other != u && row.member(other).none() {
				joined = append(joined, other)
			}
			if len(belongs[u]) >= intervalsMax {
				continue
			}
			row = row.joined(joined, seq)
			for _, u := range joined {
				belongs[u] = append(belongs[u], parley.SeqRange{From: seq})
			}
		case rng.IntN(3) == 0:
			m.end(seq)
			belongs[u][len(belongs[u])-1].To = seq
		default:
			stream := parley.StreamID(1 + streams[u]%3)
			room := m.streams().Room(stream)
			row = append(row, make([]byte, room)...)
			m = m.in(row)
			if room > 0 {
				m.makeRoom(room)
			}
			streams[u]++
			m.streams().Accept(stream, streams[u], seq, 9)
		}
	}
	if err := checkConversation(row); err != nil {
		t.Fatal(err)
	}
	present := 0
	for u, want := range belongs {
		m, i, ok := row.find(u)
		if !ok || row.place(i).at != m.at || m.user() != u {
			t.Fatalf("%v is not found", u)
		}
		got := m.belongs()
		if len(got) != len(want) || got[0] != want[0] || m.newest() != want[len(want)-1] {
			t.Fatalf("%v belongs %v, want %v", u, got, want)
		}
		if n := min(int(streams[u]), 3); m.streams().Len() != n || n > 0 && m.streams().At(n-1).Last != streams[u] {
			t.Fatalf("%v has %d streams of %d sends", u, m.streams().Len(), streams[u])
		}
		if (m.role() != 0) != (want[len(want)-1].To == 0) || (m.role() != 0) == row.member(u).none() {
			t.Fatalf("%v has role %v", u, m.role())
		}
		if m.role() != 0 {
			present++
		}
	}
	if row.members() != len(belongs) || row.present() != present || row.members() < 500 {
		t.Errorf("%d members, %d present, want %d and %d", row.members(), row.present(), len(belongs), present)
	}
	if _, _, ok := row.find(parley.UserID{1, 77}); ok {
		t.Error("a stranger is found")
	}
}

// A row whose version can count no further takes no change, and says so.
func TestFullRow(t *testing.T) {
	row := newConversation(0, parley.Direct, info{}, 1)
	row.setVersion(most - 1)
	if row.full() {
		t.Error("full before it is")
	}
	row.setVersion(most)
	if !row.full() || row.version() != most || row.members() != 0 || row.ordinal() != 0 {
		t.Errorf("version %d", row.version())
	}
}

// Bytes that are no row are refused, whichever field says what cannot be.
func TestRowsRefused(t *testing.T) {
	row := goldenConversation()
	ann, bob := row.member(goldenAnn).at, row.member(goldenAnn).at+memberSize
	if row.member(goldenAnn).part() != row.parts() {
		t.Fatal("ann is not the first")
	}
	for what, at := range map[string]int{
		"version": 0, "texts": atTexts, "invites": atInvites, "kind": atKind, "policy": atPolicy, "row flags": atRowFlags, "members": atMembers, "present": atPresent, "role": ann + atRole, "flags": ann + atFlags,
		"intervals": ann + atIntervals, "streams": ann + atStreams, "mentions": ann + atMentions, "part": bob + atPart, "part's top": bob + atPart + 3,
		"order": ann, "role of who left": bob + atRole,
	} {
		bad := bytes.Clone(row)
		bad[at] ^= 0x7f
		if what == "flags" {
			bad[at] |= flagErased // all others are valid for a member
		}
		if checkConversation(bad) == nil {
			t.Errorf("%s: a row with another is taken", what)
		}
	}
	huge := bytes.Clone(row)
	binary.LittleEndian.PutUint16(huge[atMembers:], placesMax+1)
	if checkConversation(append(huge, make([]byte, 1<<20)...)) == nil {
		t.Error("too many members are taken")
	}
}
