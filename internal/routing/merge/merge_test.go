package merge

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

type state struct {
	Summary
	partition    parley.PartitionID
	left, pinned bool
	vague        bool // every sync reports it, like a state whose time is known only by the hour
}

func summarize(s state) Summary { return s.Summary }

// world is one user's conversations in a cluster. Its shards behave like chat.Service.
type world struct {
	*rand.Rand
	shards   shard.Map
	down     map[shard.ID]bool
	need     shard.Set
	states   []state
	now      int64
	forgot   int64 // cursors before this time get a full listing
	skew     bool  // the shards were last written at different times, within three days
	inFlight atomic.Int32
}

func newWorld(seed uint64, partitions int) *world {
	return &world{
		Rand: rand.New(rand.NewPCG(seed, 1)), shards: shard.NewMap(partitions), down: map[shard.ID]bool{},
		need: shard.SetOf(0), now: 1 << 50,
	}
}

func (w *world) cluster() Shards {
	s := Shards{Map: func() shard.Map { return w.shards }, Need: w.need}
	if w.down[0] { // the home
		s.Need = nil
	} else if w.now%4 > 0 {
		s.Unchanged = w.unchanged
	}
	return s
}

func (w *world) unchanged(ctx context.Context, in []shard.Range, cursors [][]byte) {
	for i, r := range in {
		page, err := w.sync(ctx, r, cursors[i], 1)
		cursors[i] = page.Cursor
		if err != nil || len(page.States) > 0 || page.More || page.Authoritative {
			cursors[i] = nil
		}
	}
}

func (w *world) split() {
	at := parley.PartitionID(w.IntN(w.shards.Partitions()))
	w.shards = w.shards.With(shard.Range{From: at, To: at})
}

func (w *world) create(p parley.PartitionID) {
	s := state{partition: p, pinned: w.IntN(3) == 0}
	binary.LittleEndian.PutUint64(s.Conversation[w.IntN(9):], w.Uint64())
	s.Bytes, s.Active = 1+w.IntN(20), 1+w.Int64N(50)
	w.need.Add(p)
	w.states = append(w.states, s)
	w.touch(&w.states[len(w.states)-1])
}

func (w *world) touch(s *state) {
	w.now += 1 + w.Int64N(1000)
	s.Version, s.Changed = s.Version+1, w.now
	w.now++
}

func (w *world) change() {
	switch n := w.IntN(40); {
	case n < 10 || len(w.states) == 0:
		w.create(parley.PartitionID(w.IntN(w.shards.Partitions())))
	case n < 30:
		s := &w.states[w.IntN(len(w.states))]
		s.left, s.vague = w.IntN(3) == 0, w.IntN(4) == 0
		w.touch(s)
	case n < 33:
		w.split()
	case n < 35:
		w.down[w.shards[w.IntN(len(w.shards))].From] = true
	default:
		clear(w.down)
	}
}

// enter checks a call, and returns the shard's states.
func (w *world) enter(r shard.Range) (own []state, err error) {
	defer w.inFlight.Add(-1)
	if w.inFlight.Add(1) > width {
		return nil, errors.New("too many calls in flight")
	} else if w.down[r.From] || w.shards.Owner(r.From) != r {
		return nil, fmt.Errorf("%w: shard %d", parley.Unavailable, r.From)
	}
	for _, s := range w.states {
		if r.Has(s.partition) {
			own = append(own, s)
		}
	}
	return own, nil
}

// fit returns how many states a shard puts on a page.
func fit(states []state, limit int) (n int) {
	for bytes := 0; n < min(limit, len(states)); n++ {
		bytes += states[n].Bytes
		if bytes > pageBytes {
			break
		}
	}
	return n
}

const pageBytes = 100

// shardCursor has the size of chat's.
type shardCursor struct {
	Version, Whole              byte
	Incarnation                 int64
	Since, Until, Before, Noise int64
	_                           int64
}

func (w *world) sync(_ context.Context, r shard.Range, cursor []byte, limit int) (page SyncPage[state], err error) {
	own, err := w.enter(r)
	if err != nil {
		return page, err
	}
	var c shardCursor
	cursor = bytes.TrimPrefix(cursor, []byte{shard.BorrowedCursor}) // these shards have one clock
	if _, err := binary.Decode(cursor, binary.LittleEndian, &c); len(cursor) > 0 && err != nil {
		return page, parley.BadRequest
	}
	began := c.Before != 0
	if !began {
		c.Until, c.Before = w.now, math.MaxInt64
		if c.Since == 0 || c.Since < w.forgot {
			c.Since, c.Whole = 0, 1
		}
	}
	moved := began && slices.ContainsFunc(own, func(s state) bool { return s.Changed >= c.Until })
	own = slices.DeleteFunc(own, func(s state) bool {
		return s.Changed >= c.Before || (s.Changed < c.Since && !s.vague) || (s.left && c.Since == 0)
	})
	slices.SortFunc(own, func(a, b state) int { return int(b.Changed - a.Changed) })
	page.States = own[:fit(own, limit)]
	switch n := len(page.States); {
	case n < len(own):
		page.More, c.Before, c.Noise = true, own[n-1].Changed, rand.Int64()
	case moved:
		page.More, c = true, shardCursor{Whole: c.Whole, Since: c.Until}
	default:
		page.Authoritative, c = c.Whole == 1, shardCursor{Since: c.Until}
	}
	if w.skew && !page.More {
		c.Since -= rand.Int64N(1 << 38)
	}
	c.Version, c.Incarnation = 1, 0x1122334455667788
	page.Cursor, err = binary.Append(nil, binary.LittleEndian, c)
	return page, err
}

// device syncs as the SDKs do.
type device struct {
	cursor  []byte
	states  map[parley.ConversationID]state
	longest int // cursor
}

// sync runs one listing, and reports whether it was complete. between is called before each page.
func (d *device) sync(w *world, limits Limits, between func(page int)) (complete bool, err error) {
	seen, cursor, partial := map[parley.ConversationID]bool{}, d.cursor, false
	for n := range 5000 {
		between(n)
		page, err := Sync(context.Background(), w.cluster(), cursor, limits, summarize, w.sync)
		if errors.Is(err, parley.Unavailable) && len(w.shards) == 1 {
			return false, nil
		} else if err != nil {
			return false, err
		}
		bytes := 0
		for i, s := range page.States {
			if i > 0 && s.Changed >= page.States[i-1].Changed {
				return false, errors.New("a page is not sorted, or repeats a state")
			}
			bytes += s.Bytes
			seen[s.Conversation], d.states[s.Conversation] = true, s
		}
		if len(page.States) > limits.States || !limits.fits(bytes) {
			return false, fmt.Errorf("a page has %d states and %d bytes, limits %v", len(page.States), bytes, limits)
		}
		cursor, partial, d.longest = page.Cursor, partial || page.Unavailable, max(d.longest, len(page.Cursor))
		if page.More {
			continue
		}
		d.cursor = cursor
		if page.Authoritative {
			for _, s := range w.states {
				if partial || (!s.left && !seen[s.Conversation]) {
					return false, fmt.Errorf("an authoritative listing omits %+v (partial: %v)", s, partial)
				}
			}
			maps.DeleteFunc(d.states, func(c parley.ConversationID, _ state) bool { return !seen[c] })
		}
		return !partial, nil
	}
	return false, errors.New("the listing does not end")
}

func TestFirstConversationInAShardCausesNoFullListing(t *testing.T) {
	w, d := newWorld(1, 2), device{states: map[parley.ConversationID]state{}}
	w.shards = shard.NewMap(2, 1)
	for p := range parley.PartitionID(3) {
		if p > 0 { // the user joins and leaves, first in the home and then in the other shard
			w.create(p - 1)
			w.states[p-1].left = true
		}
		if _, err := d.sync(w, Limits{States: 10}, func(int) {}); err != nil || len(d.states) != int(p) {
			t.Fatalf("sync %d: %v; the device has %v", p, err, d.states)
		}
	}
}

func TestSyncAgainstModel(t *testing.T) {
	strict.Test(t)
	complete, partial := 0, 0
	firstSeed, lastSeed := testenv.Seeds(t, testenv.Depth[uint64](200, 400, 20_000))
	for seed := firstSeed; seed <= lastSeed; seed++ {
		w, d := newWorld(seed, 24), device{states: map[parley.ConversationID]state{}}
		for round := range 12 {
			for range w.IntN(12) {
				w.change()
			}
			if w.IntN(6) == 0 { // the device was offline for long
				w.now++
				w.forgot = w.now
			}
			ok, err := d.sync(w, Limits{States: 1 + w.IntN(12), Bytes: pageBytes}, func(page int) {
				if page < 20 && w.IntN(2) == 0 {
					w.change()
				}
			})
			if err != nil {
				t.Fatalf("seed %d, round %d: %v", seed, round, err)
			} else if !ok {
				partial++
				continue
			}
			complete++
			for _, s := range w.states {
				if got, has := d.states[s.Conversation]; (s.left && has && !got.left) || (!s.left && got != s) {
					t.Fatalf("seed %d, round %d: the device has %+v, want %+v", seed, round, got, s)
				}
			}
		}
	}
	if complete < 100 || partial < 100 {
		t.Errorf("only %d complete and %d partial listings", complete, partial)
	}
}

// The child inherits a cursor in the middle of a full listing, and finishes it in a later one.
func TestSplitDuringAListing(t *testing.T) {
	strict.Test(t)
	w, d := newWorld(1, 2), device{states: map[parley.ConversationID]state{}}
	for _, p := range []parley.PartitionID{0, 1, 0, 1} {
		w.create(p)
	}
	ok, err := d.sync(w, Limits{States: 2}, func(page int) {
		if page == 1 {
			w.shards, w.down[1] = shard.NewMap(2, 1), true
		}
	})
	if ok || err != nil {
		t.Fatalf("with the child down: complete %v, %v", ok, err)
	}
	clear(w.down)
	if ok, err := d.sync(w, Limits{States: 2}, func(int) {}); !ok || len(d.states) != 4 {
		t.Errorf("%d states: %v", len(d.states), err)
	}
}

func TestSyncIsIncrementalAndItsCursorSmall(t *testing.T) {
	w, d := newWorld(1, 256), device{states: map[parley.ConversationID]state{}}
	for p := range parley.PartitionID(256) {
		w.shards = w.shards.With(shard.Range{From: p, To: p})
		for range 5 {
			w.create(p)
		}
	}
	ask := w.sync
	if ok, err := d.sync(w, Limits{States: 5}, func(int) { w.now += w.Int64N(1 << 24) }); !ok || len(d.states) != len(w.states) {
		t.Fatalf("%d of %d states: %v", len(d.states), len(w.states), err)
	}
	w.touch(&w.states[7])
	skewed := func(ctx context.Context, r shard.Range, c []byte, n int) (SyncPage[state], error) {
		page, err := ask(ctx, r, c, n)
		binary.LittleEndian.PutUint32(page.Cursor[10:], rand.Uint32()) // the shards' clocks differ by an hour
		return page, err
	}
	page, err := Sync(t.Context(), w.cluster(), d.cursor, Limits{States: 200}, summarize, skewed)
	if err != nil || len(page.States) != 1 || page.More || page.Authoritative {
		t.Errorf("after one change: %+v, %v", page, err)
	}
	if len(page.Cursor) > 2400 || d.longest > 4500 {
		t.Errorf("the cursor has %d bytes, and up to %d within a listing", len(page.Cursor), d.longest)
	}
}

func TestBorrowedCursorsAreSmall(t *testing.T) {
	w, d := newWorld(1, 256), device{states: map[parley.ConversationID]state{}}
	for p := range parley.PartitionID(256) {
		w.shards = w.shards.With(shard.Range{From: p, To: p})
		if p%2 == 0 {
			w.create(p)
		}
	}
	if ok, err := d.sync(w, Limits{States: 200}, func(int) {}); !ok {
		t.Fatal(err)
	}
	skewed := func(ctx context.Context, r shard.Range, c []byte, n int) (SyncPage[state], error) {
		page, err := w.sync(ctx, r, c, n)
		binary.LittleEndian.PutUint32(page.Cursor[10:], rand.Uint32()) // the shards' clocks differ by an hour
		return page, err
	}
	page, err := Sync(t.Context(), w.cluster(), d.cursor, Limits{States: 200}, summarize, skewed)
	if err != nil || len(page.Cursor) > 2400 {
		t.Fatalf("the cursor has %d bytes: %v", len(page.Cursor), err)
	}
	p, err := decode(page.Cursor, w.shards)
	if err != nil {
		t.Fatal(err)
	}
	for i := 1; i < len(p.parts); i += 2 {
		if got := p.parts[i].cursor; !bytes.Equal(got, append([]byte{shard.BorrowedCursor}, p.parts[0].cursor...)) {
			t.Fatalf("shard %d has the cursor %x, and shard 0 has %x", i, got, p.parts[0].cursor)
		}
	}
}

// A REST request carries the cursor in base64 among at most 32 KiB of headers.
func TestCursorOf1024Shards(t *testing.T) {
	for conversations, limit := range map[int]int{30: 1 << 10, 1024: 16 << 10} {
		w, d := newWorld(1, 1024), device{states: map[parley.ConversationID]state{}}
		for p := range parley.PartitionID(1024) {
			w.shards = w.shards.With(shard.Range{From: p, To: p})
			if int(p)%(1024/conversations) == 0 {
				w.create(p)
			}
		}
		w.skew = true
		for range 2 { // the second listing restarts, and so keeps two cursors for a shard
			if ok, err := d.sync(w, Limits{States: 50}, func(int) {}); !ok || d.longest > limit {
				t.Errorf("%d conversations: a cursor of %d bytes: %v", conversations, d.longest, err)
			}
			w.forgot = w.now - 1<<34
		}
		t.Logf("%d conversations: %d bytes, and up to %d within a listing", conversations, len(d.cursor), d.longest)
	}
}

func TestBadCursors(t *testing.T) {
	w := newWorld(1, 24)
	for range 30 {
		w.split()
		w.create(parley.PartitionID(w.IntN(24)))
	}
	sync := func(cursor []byte) (SyncPage[state], error) {
		return Sync(t.Context(), w.cluster(), cursor, Limits{States: 9}, summarize, w.sync)
	}
	page, err := sync(nil)
	if err != nil {
		t.Fatal(err)
	}
	bad := [][]byte{{1, 2, 3}, make([]byte, 300), append(slices.Clone(page.Cursor), 0)}
	for n := 1; n < len(page.Cursor); n++ {
		bad = append(bad, page.Cursor[:n])
	}
	for _, cursor := range bad {
		if _, err := sync(cursor); !errors.Is(err, parley.BadRequest) {
			t.Errorf("%x: %v", cursor, err)
		}
	}
	for range 2000 {
		cursor := slices.Clone(page.Cursor)
		cursor[w.IntN(len(cursor))] = byte(w.Uint32())
		if _, err := sync(cursor); err != nil && !errors.Is(err, parley.BadRequest) {
			t.Errorf("%x: %v", cursor, err)
		}
	}
	if _, err := List(t.Context(), w.cluster(), []byte{1}, Limits{States: 9}, summarize, w.list); !errors.Is(err, parley.BadRequest) {
		t.Errorf("list: %v", err)
	}
}

func placeOfState(s state) place { return place{s.Active, s.Conversation} }

// order returns the pinned conversations that are listed apart, and all others.
func order(states []state) (pinned, rest []state) {
	slices.SortFunc(states, func(a, b state) int { return placeOfState(b).compare(placeOfState(a)) })
	for _, s := range states {
		if s.pinned && len(pinned) < PinnedMax {
			pinned = append(pinned, s)
		} else {
			rest = append(rest, s)
		}
	}
	return pinned, rest
}

func (w *world) list(_ context.Context, r shard.Range, cursor []byte, limit int) (page ListPage[state], err error) {
	own, err := w.enter(r)
	page.Pinned, own = order(own)
	if len(cursor) > 0 {
		page.Pinned, own = nil, slices.DeleteFunc(own, func(s state) bool { return placeOfState(s).compare(placeOf(cursor)) >= 0 })
	}
	page.States = own[:fit(own, limit)]
	if len(page.States) < len(own) {
		page.Cursor = placeOfState(own[len(page.States)-1]).append(nil)
	}
	return page, err
}

func TestListAgainstModel(t *testing.T) {
	strict.Test(t)
	firstSeed, lastSeed := testenv.Seeds(t, testenv.Depth[uint64](20, 40, 2000))
	for seed := firstSeed; seed <= lastSeed; seed++ {
		w := newWorld(seed, 24)
		for range w.IntN(500) {
			w.create(parley.PartitionID(w.IntN(24)))
		}
		var cursor []byte
		var pinned, rest []state
		for first := true; first || cursor != nil; first = false {
			if w.IntN(4) == 0 {
				w.split()
			}
			limits := Limits{States: 1 + w.IntN(20), Bytes: pageBytes}
			page, err := List(t.Context(), w.cluster(), cursor, limits, summarize, w.list)
			n := len(page.States)
			if err != nil || fit(page.States, limits.States) < n || (n == 0 && page.Cursor != nil) || (!first && len(page.Pinned) > 0) {
				t.Fatalf("seed %d: %+v, %v", seed, page, err)
			}
			cursor, pinned, rest = page.Cursor, append(pinned, page.Pinned...), append(rest, page.States...)
		}
		if wantPinned, wantRest := order(w.states); !slices.Equal(pinned, wantPinned) || !slices.Equal(rest, wantRest) {
			t.Fatalf("seed %d: %d pinned and %d others, want %d and %d in order", seed, len(pinned), len(rest), len(wantPinned), len(wantRest))
		}
	}
}

func TestAllAsksTheNeededShardsOfTheNewestMap(t *testing.T) {
	var current atomic.Pointer[shard.Map]
	stale, split := shard.NewMap(8, 4), shard.NewMap(8, 2, 4, 6)
	current.Store(&stale)
	ask := func(_ context.Context, r shard.Range) (shard.ID, error) {
		current.Store(&split)
		if !slices.Contains(split, r) || r.From == 6 {
			return 0, parley.Unavailable
		}
		return r.From, nil
	}
	s := Shards{Map: func() shard.Map { return *current.Load() }, Need: shard.SetOf(3, 4)}
	if got, err := All(t.Context(), s, ask); err != nil || !slices.Equal(got, []shard.ID{2, 4}) {
		t.Errorf("%v, %v", got, err)
	}
	s.Need = nil
	if _, err := All(t.Context(), s, ask); !errors.Is(err, parley.Unavailable) {
		t.Errorf("with a needed shard down: %v", err)
	}
}
