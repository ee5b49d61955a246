package gateway

import (
	"reflect"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Something was pushed to ann and bob from 100 to 200. Of each session the write counts
// that took it.
func TestWritesAfter(t *testing.T) {
	ann, bob, eve := user("ann"), user("bob"), user("eve")
	for _, c := range []struct {
		name   string
		writes []passed
		want   []Write
	}{
		{"the next write", []passed{{1, ann, 1, 50, 99}, {1, ann, 1, 210, 220}, {1, ann, 1, 230, 240}}, []Write{{Session: 1, User: ann, Left: 220}}},
		{"two sessions, in the order of their writes", []passed{{2, bob, 1, 210, 220}, {1, ann, 1, 220, 230}},
			[]Write{{Session: 2, User: bob, Left: 220}, {Session: 1, User: ann, Left: 230}}},
		{"one that was made meanwhile may have had it", []passed{{1, ann, 1, 110, 150}, {1, ann, 1, 160, 170}, {1, ann, 1, 210, 220}},
			[]Write{{Session: 1, User: ann, Left: 220, Early: 150}}},
		{"or must have, where none followed", []passed{{1, ann, 1, 190, 210}}, []Write{{Session: 1, User: ann, Left: 210}}},
		{"others, and who came later", []passed{{3, eve, 1, 210, 220}, {4, ann, 205, 210, 230}}, []Write{}},
	} {
		s := New(quiet(Options{}))
		for _, w := range c.writes {
			s.laneOf(w.user).passages.writes.Add(w)
		}
		if got, whole := s.WritesAfter([]parley.UserID{ann, bob}, 100, 200); !whole || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v; want %+v", c.name, got, whole, c.want)
		}
	}
}

// What was overwritten is not taken for what never was.
func TestWritesAreForgotten(t *testing.T) {
	s := New(quiet(Options{}))
	for i := range time.Duration(writesMax + 100) {
		s.laneOf(user("ann")).passages.writes.Add(passed{session: 1, user: user("ann"), began: 10 * i, left: 10*i + 5})
	}
	for _, c := range []struct {
		from  time.Duration
		whole bool
	}{{0, false}, {10 * 99, false}, {10 * 101, true}, {10 * (writesMax + 50), true}} {
		if got, whole := s.WritesAfter([]parley.UserID{user("ann")}, c.from, c.from+1); whole != c.whole || whole && (len(got) != 1 || got[0].Left < c.from) {
			t.Errorf("after %d: %+v, whole: %v", c.from, got, whole)
		}
	}
}

// Of a session the read counts that came last before the backend was given the messages.
func TestReadBefore(t *testing.T) {
	s := New(quiet(Options{}))
	for i := range time.Duration(readsMax + 100) {
		s.laneOf(user("ann")).passages.reads.Add(Read{Session: wire.SessionID(i % 10), Decoded: 10 * i})
	}
	for _, c := range []struct {
		session wire.SessionID
		given   time.Duration
		want    time.Duration
	}{{5, 10*1005 + 1, 10 * 1005}, {5, 10*1015 - 1, 10 * 1005}, {4, 1 << 40, 10 * (readsMax + 96)}, {5, 10 * 99, 0}, {77, 1 << 40, 0}} {
		if r, ok := s.ReadBefore(c.session, c.given); ok != (c.want > 0) || r.Decoded != c.want {
			t.Errorf("session %d before %d: %+v, %v; want %d", c.session, c.given, r, ok, c.want)
		}
	}
}

// BenchmarkPassages is what the clocks and the memory cost for a read and a write.
func BenchmarkPassages(b *testing.B) {
	s := New(quiet(Options{}))
	c := &session{server: s}
	requests := []*wire.Request{{Send: &wire.Send{}}}
	now := time.Duration(0)
	for b.Loop() {
		s.lanes[0].passages.read(c, requests)
		now = s.lanes[0].passages.wrote(c, 2, now, now)
	}
}

// BenchmarkWritesAfter looks for the writes that took a push of a second ago, among as many
// as are remembered.
func BenchmarkWritesAfter(b *testing.B) {
	s := New(quiet(Options{}))
	for i := range time.Duration(writesMax) {
		s.lanes[0].passages.writes.Add(passed{session: wire.SessionID(i % 1000), user: parley.UserID{byte(i), byte(i >> 8)}, began: 10 * i, left: 10*i + 5})
	}
	users := []parley.UserID{{1}, {2}}
	for b.Loop() {
		s.WritesAfter(users, 100, 200)
	}
}
