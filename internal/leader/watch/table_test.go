package watch

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// interests counts the watches on each user.
type interests map[parley.UserID]int

func (i interests) Watch(users []parley.UserID)   { i.change(users, 1) }
func (i interests) Unwatch(users []parley.UserID) { i.change(users, -1) }
func (i interests) change(users []parley.UserID, by int) {
	for _, u := range users {
		i[u] += by
		if i[u] == 0 {
			delete(i, u)
		}
	}
}

// TestWatchesAgainstAModel plays random sessions in random conversations whose
// members come and go, and compares with what follows from two plain maps.
func TestWatchesAgainstAModel(t *testing.T) {
	testenv.SkipSlow(t)
	const users, rooms, sessions = 12, 6, 20
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 1))
		interest := interests{}
		w := NewTable(interest, 1000, 1000)
		user := func(n int) parley.UserID { return parley.UserID{byte(n + 1)} }
		room := func(n int) Key { return Key{0, parley.ConversationID{byte(n + 1)}} }
		members := make([]map[int]bool, rooms)
		for r := range members {
			members[r] = map[int]bool{0: true}
		}
		watching := map[int]map[int]bool{} // rooms, by session; session n is of user n % users
		for step := range 2000 {
			s, r, u := random.IntN(sessions), random.IntN(rooms), random.IntN(users)
			id, who := wire.SessionID(s+1), parley.Identity{User: user(s % users)}
			switch random.IntN(6) {
			case 0, 1, 2: // watch up to three rooms of which the user is a member
				var keys []Key
				now := map[int]bool{}
				for range random.IntN(4) {
					if r := random.IntN(rooms); members[r][s%users] {
						keys, now[r] = append(keys, room(r)), true
					}
				}
				if err := w.Set(id, w.NextTurn(id, who), keys); err != nil {
					t.Fatal(err)
				}
				for r := range now {
					_, err := w.Members(room(r), func() (list []parley.UserID, err error) {
						for u := range members[r] {
							list = append(list, user(u))
						}
						return list, nil
					})
					if err != nil {
						t.Fatal(err)
					}
				}
				watching[s] = now
			case 3: // somebody joins, perhaps again
				members[r][u] = true
				w.ChangeMembers(room(r), []parley.UserID{user(u)}, nil)
			case 4: // or goes
				delete(members[r], u)
				w.ChangeMembers(room(r), nil, []parley.UserID{user(u)})
				for s, rooms := range watching {
					if s%users == u {
						delete(rooms, r)
					}
				}
			default:
				delete(watching, s)
				w.Ended(id)
			}
			check(t, w, interest, members, watching, step)
		}
		for s := range sessions {
			w.Ended(wire.SessionID(s + 1))
		}
		if len(w.open)+len(w.users)+len(w.sessions)+len(interest)+w.pairs+w.members != 0 {
			t.Fatalf("seed %d: something is left: %+v, %v", seed, w, interest)
		}
	}
}

func check(t *testing.T, w *Table, interest interests, members []map[int]bool, watching map[int]map[int]bool, step int) {
	t.Helper()
	pairs, of := 0, 0
	open := make([]bool, len(members))
	for _, rooms := range watching {
		for r := range rooms {
			open[r] = true
			pairs++
		}
	}
	viewers := map[int]int{}
	for r := range members {
		if !open[r] {
			continue
		}
		of += len(members[r])
		for u := range members[r] {
			for _, rooms := range watching {
				if rooms[r] {
					viewers[u]++
				}
			}
		}
	}
	if gotPairs, gotOf := w.Len(); gotPairs != pairs || gotOf != of {
		t.Fatalf("step %d: %d watched with %d members, want %d with %d", step, gotPairs, gotOf, pairs, of)
	}
	total := 0
	for _, n := range interest {
		total += n
	}
	if total != of {
		t.Fatalf("step %d: %d interests in %d members", step, total, of)
	}
	for u, memberships := range w.users {
		for i, s := range memberships {
			if s.in.members[s.at] != u || s.in.index[s.at] != i {
				t.Fatalf("step %d: user %d and a conversation have wrong indexes: %+v", step, u[0], memberships)
			}
		}
	}
	for u := range 12 {
		got := w.Viewers(parley.UserID{byte(u + 1)})
		if len(got) != viewers[u] || !slices.IsSortedFunc(got, func(a, b Viewer) int { return int(a.Session) - int(b.Session) }) {
			t.Fatalf("step %d: user %d is seen by %v, want %d", step, u, got, viewers[u])
		}
	}
}

// A watch request that a worker runs late does not undo a newer one, and that of an ended
// session leaves nothing behind.
func TestLateWatchesChangeNothing(t *testing.T) {
	w, who, keys := NewTable(interests{}, 10, 10), parley.Identity{User: parley.UserID{1}}, []Key{{0, parley.ConversationID{1}}}
	first, second := w.NextTurn(1, who), w.NextTurn(1, who)
	if err := errors.Join(w.Set(1, second, nil), w.Set(1, first, keys)); err != nil {
		t.Fatal(err)
	}
	if pairs, _ := w.Len(); pairs != 0 {
		t.Error("an older request won")
	}
	turn := w.NextTurn(1, who)
	w.Ended(1)
	if err := w.Set(1, turn, keys); err != nil {
		t.Fatal(err)
	}
	if pairs, _ := w.Len(); pairs != 0 || len(w.open) != 0 || len(w.sessions) != 0 {
		t.Error("an ended session watches")
	}
}

func TestTypingRate(t *testing.T) {
	var s watcher
	now := time.Unix(1_800_000_000, 0)
	at := func(n byte) Key { return Key{0, parley.ConversationID{n}} }
	for i, c := range []struct {
		after  time.Duration
		where  byte
		active bool
		want   bool
	}{
		{0, 1, true, true}, {1999 * time.Millisecond, 1, true, false}, {2 * time.Second, 1, true, true},
		{3 * time.Second, 2, true, true}, {3 * time.Second, 1, false, true}, {3 * time.Second, 1, false, false},
		{3500 * time.Millisecond, 1, true, false}, {4 * time.Second, 1, true, true}, {4 * time.Second, 1, false, true},
		{6 * time.Second, 1, false, true}, {6 * time.Second, 3, false, true}, {6 * time.Second, 3, true, false},
	} {
		if got := s.mayType(at(c.where), c.active, now.Add(c.after)); got != c.want {
			t.Errorf("%d: after %v, active %v: passed on = %v", i, c.after, c.active, got)
		}
	}
	passed := 0 // of a session that types everywhere
	for n := range byte(100) {
		if s.mayType(at(100+n), true, now.Add(time.Minute)) {
			passed++
		}
	}
	if passed != typingMax {
		t.Errorf("%d conversations at once", passed)
	}
}
