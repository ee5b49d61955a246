package rules

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/leak"
)

// A row that can be read is written again as it was; nothing makes the decoder
// panic.
func FuzzDecodeRow(f *testing.F) {
	for name, row := range goldenRows() {
		f.Add(goldenTables[name], row.AppendTo(nil))
	}
	f.Add(uint8(99), []byte{1})
	f.Fuzz(func(t *testing.T, table uint8, b []byte) {
		row, err := (&Machine{}).DecodeRow(engine.Key{Table: table}, b)
		if err != nil {
			if !errors.Is(err, engine.ErrCorrupt) {
				t.Fatalf("error %v, want ErrCorrupt", err)
			}
			return
		}
		if again := row.AppendTo(nil); !bytes.Equal(again, b) {
			t.Fatalf("%x is written again as %x", b, again)
		}
	})
}

// Whatever stands in a log is applied or refused, and a refusal leaves no trace.
func FuzzApply(f *testing.F) {
	kinds := make(map[string]uint8)
	for kind := range commands {
		kinds[commands[kind].name] = uint8(kind)
	}
	for name, body := range goldenCommands() {
		f.Add(kinds[strings.Fields(name)[0]], uint8(CommandVersion), uint32(0), body)
	}
	direct := parley.DirectConversation(0, goldenAnn, goldenBob)
	f.Add(KindCreate, uint8(CommandVersion), uint32(0), AppendCreate(nil, direct, goldenAnn, parley.Direct, "", []parley.UserID{goldenBob}))
	f.Add(KindRemove, uint8(CommandVersion), uint32(0), AppendRemove(nil, goldenRoom, goldenAnn, goldenAnn))
	f.Add(KindRemove, uint8(CommandVersion), uint32(0), AppendRemove(nil, direct, goldenAnn, goldenAnn))
	f.Add(KindMark, uint8(CommandVersion), uint32(0), AppendMark(nil, Mark{Conversation: goldenRoom, User: goldenBob, Delivered: 1, Read: 1}))
	f.Add(KindDelete, uint8(CommandVersion), uint32(0), AppendTarget(nil, &Target{Conversation: goldenRoom, Seq: 2, Author: goldenBob, Kind: parley.KindText}))
	f.Add(KindSend, uint8(0), uint32(1), []byte(nil))
	f.Add(KindJoin, uint8(CommandVersion), uint32(0), []byte(nil))
	f.Add(KindCreate, uint8(CommandVersion), uint32(0), AppendCreate(nil, parley.ConversationID{1}, goldenAnn, parley.Group, strings.Repeat("x", 255), nil))
	var e *engine.Engine
	f.Cleanup(func() {
		if e != nil {
			_ = e.Close()
		}
	})
	f.Fuzz(func(t *testing.T, kind, version uint8, tenant uint32, body []byte) {
		if len(body) > 8<<10 || version > 127 {
			return
		}
		if e == nil || e.Stats().Applied > 500 {
			if e != nil {
				_ = e.Close()
			}
			e = openFuzz(t)
		}
		id, _ := (&Machine{}).Conversation(&engine.Command{Kind: kind, Body: body})
		before := rowsOf(t, e, id)
		var r []engine.Result
		insist(t, func() (err error) {
			r, err = e.AppendWait(t.Context(), engine.Command{Kind: kind, Version: version, Tenant: parley.TenantID(tenant), Body: body})
			return err
		})
		after := rowsOf(t, e, id)
		if (r[0].Code != parley.OK || r[0].Repeat) && before != after {
			t.Fatalf("kind %d: %+v, and something changed", kind, r[0])
		}
	})
}

// openFuzz opens a store in which the golden conversation stands.
func openFuzz(t *testing.T) *engine.Engine {
	e, err := engine.Open(vfs.NewMem(), "data", &Machine{}, engine.Options{
		Partitions: 1, HeadSize: 64 << 10, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []engine.Command{
		{Kind: KindCreate, Body: AppendCreate(nil, goldenRoom, goldenAnn, parley.Group, "title", []parley.UserID{goldenBob})},
		{Kind: KindSend, Body: AppendSend(nil, goldenBob, &parley.Draft{Conversation: goldenRoom, Stream: 1, Number: 1, Kind: parley.KindText})},
	} {
		c.Version = CommandVersion
		if r, err := e.AppendWait(t.Context(), c); err != nil || r[0].Code != parley.OK {
			t.Fatal(r, err)
		}
	}
	return e
}

// rowsOf is a sum over the golden conversation, another, and all other rows and the
// lists of their members, whatever their order. It also reads each row again.
func rowsOf(t *testing.T, e *engine.Engine, id parley.ConversationID) (sum [sha256.Size]byte) {
	add := func(parts ...[]byte) {
		one := sha256.Sum256(bytes.Join(parts, nil))
		for i := range sum {
			sum[i] ^= one[i]
		}
	}
	users := make(map[parley.UserID]bool)
	for n, id := range []parley.ConversationID{goldenRoom, id} {
		err := e.Look(t.Context(), 0, id, func(_ *engine.View, at *engine.Conversation) {
			if at == nil {
				return
			}
			row := Conversation(at.Row())
			if err := CheckConversation(row); err != nil {
				t.Fatal(err)
			}
			add([]byte{byte(n)}, id[:], AppendU64(nil, uint64(at.Last())), row)
			for i := range row.Members() {
				users[row.Place(i).User()] = true
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	e.View(0, func(v *engine.View) {
		for table := tableSettings; table <= tableBeats; table++ {
			v.Each(table, func(k engine.Key, s *engine.Slot) {
				row := s.Row().AppendTo(nil)
				if _, err := (&Machine{}).DecodeRow(k, row); err != nil {
					t.Fatal(err)
				}
				add([]byte{k.Table}, k.A[:], k.B[:], row)
			})
		}
	})
	for u := range users {
		list, err := e.Conversations(t.Context(), u)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range list {
			left := byte(0)
			if l.Left {
				left = 1
			}
			add([]byte("list"), u[:], l.Conversation[:], AppendU32(nil, l.Hour), []byte{left})
		}
	}
	return sum
}

// Of a row that passes, every method can be used, and every change of it is a row.
func FuzzCheckConversation(f *testing.F) {
	row := goldenConversation()
	f.Add([]byte(row), goldenAnn[:], uint64(7))
	f.Add([]byte(goldenExtendedRow()), goldenBob[:], uint64(21))
	f.Add([]byte(newConversation(0, parley.Direct, Info{}, 1)), goldenBob[:], uint64(0))
	f.Add([]byte(row.joined([]parley.UserID{{1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}, {9}}, 9)), []byte{5}, uint64(1)<<40)
	f.Fuzz(func(t *testing.T, b, name []byte, n uint64) {
		if err := CheckConversation(b); err != nil {
			if !errors.Is(err, engine.ErrCorrupt) {
				t.Fatalf("%v, want ErrCorrupt", err)
			}
			return
		}
		row := Conversation(bytes.Clone(b))
		var u parley.UserID
		copy(u[:], name)
		for i := range row.Members() {
			m := row.Place(i)
			if found, at, ok := row.Find(m.User()); !ok || at != i || found.At != m.At {
				t.Fatalf("member %d of %d is found at %d", i, row.Members(), at)
			}
			_, _ = m.Belongs(), m.Counts()
		}
		ok := func(what string, c Conversation) {
			t.Helper()
			if err := CheckConversation(c); err != nil {
				t.Fatalf("%s: %v\n%x", what, err, []byte(c))
			}
		}
		if row.Kind() != parley.Direct {
			ok("described", row.described(Info{Title: string(name[:min(len(name), TitleMax)])}))
		}
		if m := row.Member(u); m.None() {
			if was, _, had := row.Find(u); (!had || was.intervals() < IntervalsMax) && row.Members() < PlacesMax {
				row = row.joined([]parley.UserID{u}, parley.Seq(n&CountMax))
				ok("joined", row)
				if m = row.Member(u); m.None() || row.Policy()&parley.OpenHistory == 0 && m.Newest().From != max(parley.Seq(n&CountMax), 1) {
					t.Fatalf("who joined is %+v", m)
				}
			}
		}
		m := row.Member(u)
		if m.None() {
			return
		}
		if room := m.Streams().Room(parley.StreamID(n)); room > 0 {
			row = append(row, make([]byte, room)...)
			m = m.in(row)
			m.makeRoom(room)
		}
		m.Streams().Accept(parley.StreamID(n), 1, 2, 3)
		ok("sent", row)
		m.end(parley.Seq(n & CountMax))
		row.handOver()
		ok("left", row)
	})
}

// TestMain fails when a test has left a goroutine of ours, or of the catalogue,
// behind.
func TestMain(m *testing.M) { leak.Main(m) }

// insist tries while the service is overloaded.
func insist(t testing.TB, try func() error) {
	t.Helper()
	for {
		err := try()
		if err == nil {
			return
		}
		if !errors.Is(err, parley.Overloaded) {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Microsecond)
	}
}
