package activity

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// store is a service with an index, and a plain record of its groups.
type store struct {
	t       *testing.T
	fs      vfs.FS
	service *chat.Service
	index   *Index
	users   []parley.Identity
	groups  []*group
}

type group struct {
	id      parley.ConversationID
	members []parley.UserID
	values  []string
	sender  parley.UserID
	sent    map[parley.UserID]parley.Number
}

func newStore(t *testing.T) *store {
	t.Parallel()
	s := &store{t: t, fs: vfs.NewMem()}
	s.open()
	t.Cleanup(s.close)
	for i := range 5 {
		who, err := s.service.Enter(t.Context(), parley.DefaultTenant, fmt.Sprint("user", i), [16]byte{})
		s.check(err)
		s.users = append(s.users, who)
	}
	return s
}

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *store) open() {
	var o chat.Options
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.Logger = 3, 1<<20, slog.New(slog.DiscardHandler)
	var err error
	s.service, err = chat.Open(s.fs, "data", o)
	s.check(err)
	s.index = New(s.service.Engine(), chat.MachineOf(s.service), 0)
}

func (s *store) close() {
	s.index.Close()
	s.check(s.service.Close())
}

func (s *store) create(owner parley.Identity, metadata string, values ...string) *group {
	id, err := chat.Create(s.t.Context(), s.service, owner, chat.Creation{Kind: parley.Group, Metadata: metadata})
	s.check(err)
	s.groups = append(s.groups, &group{id: id, members: []parley.UserID{owner.User}, values: values, sent: map[parley.UserID]parley.Number{}})
	return s.groups[len(s.groups)-1]
}

func (s *store) send(g *group, from parley.Identity) {
	g.sent[from.User]++
	_, err := s.service.Send(s.t.Context(), from, parley.Draft{
		Conversation: g.id,
		Stream:       1,
		Number:       g.sent[from.User],
		Kind:         parley.KindText,
		Body:         []byte("hello"),
	})
	s.check(err)
	g.sender = from.User
}

// all follows the pages of a query.
func (s *store) all(q Query) (ids []parley.ConversationID) {
	s.t.Helper()
	for {
		page, err := s.index.Find(s.t.Context(), &q)
		if errors.Is(err, ErrBuilding) {
			continue
		}
		s.check(err)
		for _, p := range page.Found {
			ids = append(ids, p.Conversation)
		}
		q.After = page.Next
		if page.Next == (Place{}) {
			return ids
		} else if len(page.Found) != q.Limit {
			s.t.Fatalf("a page before the last has %d conversations, want %d", len(page.Found), q.Limit)
		}
	}
}

// compare checks a query against a plain filter.
func (s *store) compare(q Query) {
	s.t.Helper()
	var places []Place
	for _, g := range s.groups {
		if containsAll(g.members, q.Members) && containsAll(g.values, q.Metadata) &&
			!slices.Contains(q.NotFrom, g.sender) && q.Kind != parley.Direct {
			shown, err := s.service.Inspect(s.t.Context(), parley.DefaultTenant, g.id)
			s.check(err)
			places = append(places, Place{shown.Active.UnixMicro(), g.id})
		}
	}
	slices.SortFunc(places, func(a, b Place) int { return b.compare(&a) })
	var want []parley.ConversationID
	for _, p := range places {
		want = append(want, p.Conversation)
	}
	if got := s.all(q); !slices.Equal(got, want) {
		s.t.Fatalf("%+v lists\n%v, want\n%v", q, got, want)
	}
}

func seeded(t *testing.T) *rand.Rand {
	n, err := strconv.ParseUint(os.Getenv("PARLEY_SEED"), 10, 64)
	if err != nil {
		n = rand.Uint64()
	}
	t.Logf("PARLEY_SEED=%d", n)
	return rand.New(rand.NewPCG(n, 0))
}

// After a restart the index is built from rows of which segments and memory have several versions.
func TestEqualsPlainFilter(t *testing.T) {
	s, rng, ctx := newStore(t), seeded(t), t.Context()
	backend := parley.Identity{}
	s.create(s.users[0], "")
	for step := 1; step <= 600; step++ {
		g, u, status := s.groups[rng.IntN(len(s.groups))], s.users[rng.IntN(len(s.users))], rng.IntN(3)
		metadata, value := fmt.Sprintf(`{"status":%d}`, status), fmt.Sprint("status:", status)
		switch n, member := rng.IntN(10), slices.Contains(g.members, u.User); {
		case n == 0:
			s.create(u, metadata, value)
		case n == 1:
			s.check(chat.SetMetadata(ctx, s.service, backend, g.id, metadata))
			g.values = []string{value}
		case !member:
			s.check(s.service.Add(ctx, backend, g.id, u.User))
			g.members = append(g.members, u.User)
		case n < 5:
			s.check(s.service.Leave(ctx, u, g.id))
			g.members = slices.DeleteFunc(g.members, func(m parley.UserID) bool { return m == u.User })
		default:
			s.send(g, u)
		}
		if step%70 == 0 {
			s.check(s.service.Engine().Checkpoint(ctx))
		}
		if step%180 == 0 {
			s.close()
			s.open()
		} else if step%100 == 0 {
			s.index.dropIdle()
		}
		if step%5 == 0 {
			q := Query{Limit: 1 + rng.IntN(20), Kind: []parley.ConversationKind{0, 0, 0, parley.Group, parley.Direct}[rng.IntN(5)]}
			for range rng.IntN(3) {
				q.Members = append(q.Members, s.users[rng.IntN(len(s.users))].User)
			}
			q.Metadata, q.NotFrom = []string{value}[:rng.IntN(2)], []parley.UserID{u.User}[:rng.IntN(2)]
			s.compare(q)
		}
	}
}

func TestMetadataValues(t *testing.T) {
	got := values(`{"s":"a:\u00e9","n":12345678901234567890,"b":true,"z":null,"tags":["x",[2]],"in":{"id":7},"empty":{}}`)
	slices.Sort(got)
	if want := []string{"b:true", "in.id:7", "n:12345678901234567890", "s:a:é", "tags:2", "tags:x", "z:null"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConversationWithTooManyValuesIsFound(t *testing.T) {
	s := newStore(t)
	var numbers []string
	for i := range valuesMax + 1 {
		numbers = append(numbers, strconv.Itoa(i))
	}
	s.create(s.users[0], `{"n":7}`, "n:7")
	s.create(s.users[0], `{"n":[`+strings.Join(numbers, ",")+`]}`, "n:7")
	s.create(s.users[0], `{"n":100}`, "n:100")
	s.compare(Query{Metadata: []string{"n:7"}, Limit: 1})
	s.compare(Query{Metadata: []string{"n:100"}, Limit: 1})
}

func TestChangesBeyondTheLimitRebuild(t *testing.T) {
	s := newStore(t)
	s.compare(Query{Limit: 10})
	s.index.watch = startWatch(chat.MachineOf(s.service), 1)
	for range 4 {
		s.create(s.users[0], "")
	}
	s.compare(Query{Limit: 10})
}

func TestMemoryLimit(t *testing.T) {
	s := newStore(t)
	s.index.memory = 1000
	s.create(s.users[0], "")
	s.compare(Query{Limit: 10})
	for range 10 {
		s.create(s.users[0], "")
	}
	for range 2 {
		_, err := s.index.Find(t.Context(), &Query{Limit: 10})
		if !errors.Is(err, parley.Unsupported) || !strings.Contains(err.Error(), "--list-index-memory") || s.index.state != nil {
			t.Fatalf("an index beyond its limit returned %v, and kept its memory: %v", err, s.index.state != nil)
		}
	}
}

// The table alone is large enough for chunks to split and merge, and for walks to run out of steps.
func TestTableWalks(t *testing.T) {
	t.Parallel()
	rng, tb := seeded(t), table{}
	users := make([]parley.UserID, membersMax+1)
	for i := range users {
		users[i] = parley.UserID{1, byte(i), byte(i >> 8)}
	}
	held := map[parley.ConversationID]*facts{}
	for i := range 1000 {
		id := parley.ConversationID{byte(i), byte(i >> 8)}
		held[id] = &facts{active: int64(1 + rng.IntN(50)), members: []parley.UserID{users[0], users[3+rng.IntN(2)]}}
		tb.load(id, held[id])
	}
	tb.finishLoad()
	for step := range 20_000 {
		id := parley.ConversationID{byte(rng.IntN(200)), byte(rng.IntN(8))}
		held[id] = &facts{active: int64(1 + step/7), members: []parley.UserID{users[rng.IntN(3)], users[3+rng.IntN(3)]}}
		if n := rng.IntN(100); n == 0 {
			held[id].members = users
		} else if n < 10 || step > 17_000 {
			delete(held, id)
		}
		tb.set(id, held[id])
	}
	q := Query{Members: []parley.UserID{users[0], users[3]}}
	var got, want []Place
	for id, f := range held {
		if q.matches(f) {
			want = append(want, Place{f.active, id})
		}
	}
	slices.SortFunc(want, func(a, b Place) int { return b.compare(&a) })
	for w := (walk{clauses: q.clauses(), at: Place{Active: 1 << 62}}); !w.ended; {
		w.steps = 1 + rng.IntN(4)
		got = append(got, tb.propose(&w, 3)...)
	}
	got = slices.DeleteFunc(got, func(p Place) bool { return !q.matches(held[p.Conversation]) }) // after a collision
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the walk found %d conversations, want %d in the same order", len(got), len(want))
	}
}
