package rules

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A group with endless coming and going has a row that a segment can hold.
func TestRowIsBounded(t *testing.T) {
	row := newConversation(0, parley.Group, Info{}, 0)
	joins := 0
	for seq, base := parley.Seq(1), 0; ; seq, base = seq+1, base+500 {
		users := make([]parley.UserID, 500)
		for i := range users {
			binary.BigEndian.PutUint32(users[i][:], uint32(base/IntervalsMax/500*500+i))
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
			row.Member(u).end(seq)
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
	row := newConversation(3, parley.Group, Info{Title: "title"}, 7)
	belongs := make(map[parley.UserID][]parley.SeqRange)
	streams := make(map[parley.UserID]parley.Number)
	user := func() parley.UserID { return parley.UserID{byte(rng.IntN(256)), byte(rng.IntN(3))} }
	for seq := parley.Seq(1); seq < 3000; seq++ {
		u := user()
		m := row.Member(u)
		switch {
		case m.None():
			joined := []parley.UserID{u}
			if other := user(); other != u && row.Member(other).None() {
				joined = append(joined, other)
			}
			if len(belongs[u]) >= IntervalsMax {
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
			room := m.Streams().Room(stream)
			row = append(row, make([]byte, room)...)
			m = m.in(row)
			if room > 0 {
				m.makeRoom(room)
			}
			streams[u]++
			m.Streams().Accept(stream, streams[u], seq, 9)
		}
	}
	if err := CheckConversation(row); err != nil {
		t.Fatal(err)
	}
	present := 0
	for u, want := range belongs {
		m, i, ok := row.Find(u)
		if !ok || row.Place(i).At != m.At || m.User() != u {
			t.Fatalf("%v is not found", u)
		}
		got := m.Belongs()
		if len(got) != len(want) || got[0] != want[0] || m.Newest() != want[len(want)-1] {
			t.Fatalf("%v belongs %v, want %v", u, got, want)
		}
		if n := min(int(streams[u]), 3); m.Streams().Len() != n || (n > 0 && m.Streams().At(n-1).Last != streams[u]) {
			t.Fatalf("%v has %d streams of %d sends", u, m.Streams().Len(), streams[u])
		}
		if (m.Role() != 0) != (want[len(want)-1].To == 0) || (m.Role() != 0) == row.Member(u).None() {
			t.Fatalf("%v has role %v", u, m.Role())
		}
		if m.Role() != 0 {
			present++
		}
	}
	if row.Members() != len(belongs) || row.Present() != present || row.Members() < 500 {
		t.Errorf("%d members, %d present, want %d and %d", row.Members(), row.Present(), len(belongs), present)
	}
	if _, _, ok := row.Find(parley.UserID{1, 77}); ok {
		t.Error("a stranger is found")
	}
}

// A row whose version can count no further takes no change, and says so.
func TestFullRow(t *testing.T) {
	row := newConversation(0, parley.Direct, Info{}, 1)
	row.setVersion(CountMax - 1)
	if row.Full() {
		t.Error("full before it is")
	}
	row.setVersion(CountMax)
	if !row.Full() || row.Version() != CountMax || row.Members() != 0 || row.Ordinal() != 0 {
		t.Errorf("version %d", row.Version())
	}
}

// Bytes that are no row are refused, whichever field says what cannot be.
func TestRowsRefused(t *testing.T) {
	row := goldenConversation()
	ann, bob := row.Member(goldenAnn).At, row.Member(goldenAnn).At+memberSize
	if row.Member(goldenAnn).part() != row.parts() {
		t.Fatal("ann is not the first")
	}
	for what, at := range map[string]int{
		"version": 0, "texts": atTexts, "invites": atInvites, "kind": atKind, "policy": atPolicy, "row flags": atRowFlags,
		"members": atMembers, "present": atPresent, "role": ann + atRole, "flags": ann + atFlags,
		"intervals": ann + atIntervals, "streams": ann + atStreams, "mentions": ann + atMentions,
		"part": bob + atPart, "part's top": bob + atPart + 3,
		"order": ann, "role of who left": bob + atRole,
	} {
		bad := bytes.Clone(row)
		bad[at] ^= 0x7f
		if what == "flags" {
			bad[at] |= FlagErased // all others are valid for a member
		}
		if CheckConversation(bad) == nil {
			t.Errorf("%s: a row with another is taken", what)
		}
	}
	huge := bytes.Clone(row)
	binary.LittleEndian.PutUint16(huge[atMembers:], PlacesMax+1)
	if CheckConversation(append(huge, make([]byte, 1<<20)...)) == nil {
		t.Error("too many members are taken")
	}
}

// stuffed is the machine, where a reaction of "stuff" fills the row of what was changed.
type stuffed struct{ *Machine }

func (m stuffed) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	d := Decoder{Rest: c.Body}
	if t := d.Target(); c.Kind == KindReact && d.Text() == "stuff" {
		x := changeOf(tx, t.Conversation, t.Seq)
		for len(x.Reactions)*(16+1) < amendmentsMax-1000 {
			x.Reactions = append(x.Reactions, Reaction{User: parley.UserID{1, byte(len(x.Reactions))}})
		}
		x.store(tx, false)
	}
	return m.Machine.Apply(tx, c)
}

// Where there is no room for reactions any more, messages can be deleted all the same, and
// reactions taken back.
func TestDeleteWhereRowIsFull(t *testing.T) {
	e, err := engine.Open(vfs.NewMem(), "data", stuffed{&Machine{}}, engine.Options{
		Partitions: 1,
		HeadSize:   8 << 20,
		Logger:     slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	c := parley.DirectConversation(0, goldenAnn, goldenBob)
	about := func(seq parley.Seq) []byte {
		return AppendTarget(nil, &Target{Conversation: c, Actor: goldenAnn, Seq: seq, Author: goldenAnn, Kind: parley.KindText})
	}
	cmds := []engine.Command{{Kind: KindCreate, Body: AppendCreate(nil, c, goldenAnn, parley.Direct, "", []parley.UserID{goldenBob})}}
	for n := range parley.Number(40) {
		cmds = append(cmds, engine.Command{
			Kind: KindSend,
			Body: AppendSend(nil, goldenAnn, &parley.Draft{Conversation: c, Stream: 1, Number: n + 1, Kind: parley.KindText}),
		})
	}
	cmds = append(cmds, engine.Command{Kind: KindReact, Body: AppendText(about(1), "stuff")})
	full := len(cmds)
	for seq := parley.Seq(2); seq <= 40; seq++ {
		cmds = append(cmds, engine.Command{Kind: KindReact, Body: AppendText(about(seq), "x")})
	}
	refused := len(cmds) - 1
	cmds = append(cmds, engine.Command{Kind: KindReact, Body: AppendText(about(2), "")}, engine.Command{Kind: KindDelete, Body: about(40)})
	for i := range cmds {
		cmds[i].Version = CommandVersion
	}
	results, err := e.AppendWait(t.Context(), cmds...)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range map[int]parley.Code{full: parley.OK, refused: parley.TooLarge, refused + 1: parley.OK, refused + 2: parley.OK} {
		if results[i].Code != want {
			t.Errorf("command %d: %v, want %v", i, results[i].Code, want)
		}
	}
}

func webAddress(name string) parley.PushAddress {
	return parley.PushAddress{
		Provider: parley.WebPush,
		Address:  "https://push.example/" + name,
		P256DH:   bytes.Repeat([]byte{4}, 65),
		Auth:     bytes.Repeat([]byte{1}, 16),
	}
}

func TestDamagedPushRowsAreRejected(t *testing.T) {
	a := &Account{Devices: []AccountDevice{{}, {Push: &DevicePush{webAddress("phone"), 7}}}}
	row := a.appendPushes(nil)
	decodes := func(b []byte, devices int) bool {
		d := Decoder{Rest: b}
		d.pushes(&Account{Devices: make([]AccountDevice, devices)})
		return d.Whole()
	}
	if !decodes(row, 2) || decodes(row, 1) || decodes(append(bytes.Clone(row), row...), 2) {
		t.Error("a row must list each of its devices at most once, and no other")
	}
	for n := 1; n < len(row); n++ {
		if decodes(row[:n], 2) {
			t.Errorf("the first %d of %d bytes were accepted", n, len(row))
		}
	}
}

// The room that a very large batch needed is given back, and that of others is used again.
func TestRoomToTellIsGivenBack(t *testing.T) {
	x := &Effects{}
	for _, c := range []struct {
		told int
		kept bool
	}{{1000, true}, {40_000, false}} {
		x.told = append(x.told, make([]Told, c.told)...)
		x.Deliver(nil, true)
		if kept := cap(x.told) >= c.told; kept != c.kept {
			t.Errorf("after a group of %d there is room for %d", c.told, cap(x.told))
		}
	}
}
