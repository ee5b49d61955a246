package events

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
)

// A page of the feed begins with a survey: one call to each node, which answers for all shards that it
// leads. Only shards with events are then read. The call is a callRead to one of the node's shards, its
// delegate.

const (
	// surveyTimeout is how long a delegate that hangs can delay a page. Its node's shards are then read one by one.
	surveyTimeout = time.Second

	// readShardsMax limits the shards that a page takes its events from: those with the oldest.
	readShardsMax = 16
)

// Node is what the hubs of one cluster node share. The zero value is ready to use.
type Node struct {
	mu        sync.Mutex // guards below
	hubs      map[*Hub]bool
	delegates shard.Set // of the last survey
	enabled   shard.Set // the partitions whose outbox is known to be on
	spreading chan struct{}
}

func (n *Node) add(h *Hub) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hubs == nil {
		n.hubs, n.spreading = map[*Hub]bool{}, make(chan struct{}, 1)
	}
	n.hubs[h] = true
}

func (n *Node) remove(h *Hub) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.hubs, h)
}

func (n *Node) all() []*Hub {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Keys(n.hubs))
}

// head is where a cursor stands in a shard.
type head struct {
	Range  shard.Range
	Cursor string // before the next event that passes the filter; empty if only a read can tell
	Next   mark   // that event; its Position is 0 if there is none
	More   bool   // there is none so far, but not all were looked at
}

func (x *head) quiet() bool { return x.Cursor != "" && x.Next.Position == 0 && !x.More }

// peeked is a head with an event. It stays true, so a reader with a backlog finds it again for free.
type peeked struct {
	head
	filter Filter
}

// peek looks for the next event after a cursor. It holds the store only while the term lasts.
func (h *Hub) peek(f Filter, cursor string) (x head, ok bool) {
	h.peeking.RLock()
	defer h.peeking.RUnlock()
	if h.closed || h.opts.Term.Err() != nil {
		return x, false
	}
	if p := h.peeked.Load(); p != nil && p.Cursor == cursor && p.filter.equal(f) {
		return p.head, true
	}
	x.Range = h.peers.Own()
	after, restored, err := h.resolve(cursor)
	if err != nil || restored || !h.on.Load() || h.foreignID(cursor) {
		return x, true
	}
	r := h.readers.Get().(*reader)
	defer h.readers.Put(r)
	if r.scan(&selection{Filter: f, after: after, count: 1, bytes: pageBytesMax}) != nil {
		return x, true
	}
	state := h.outbox.State()
	if len(r.changes) == 0 {
		x.Cursor, x.More = cursorAt(&state, r.through), r.full && r.through < h.last()
	} else {
		c := &r.changes[0]
		x.Cursor, x.Next = cursorAt(&state, after), (mark{Time: c.Time, Position: c.Position})
		if c.Number == gapNumber {
			x.Next.Time = 0
		}
		h.peeked.Store(&peeked{x, f})
	}
	return x, h.opts.Term.Err() == nil // after a split, the scan may have skipped the other half's events
}

// serveSurvey answers for all hubs of this node. With q.Wait it first waits until one has something.
func (h *Hub) serveSurvey(ctx context.Context, q Query) (s stretch, err error) {
	cursors, err := parseComposite(q.Survey, h.peers.Map().Partitions())
	if err != nil {
		return s, err
	}
	ctx, cancel := context.WithTimeout(ctx, q.Wait)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer cancel()
	for _, hub := range h.opts.Node.all() {
		x, ok := hub.peek(q.Filter, cursors.at(hub.peers.Own().From))
		if !ok {
			continue
		}
		s.Heads = append(s.Heads, x)
		if !x.quiet() {
			cancel()
		} else if ctx.Err() == nil {
			waiting.Go(func() {
				defer cancel()
				hub.awaitHead(ctx, q.Filter, x)
			})
		}
	}
	if <-ctx.Done(); len(s.Heads) == 0 {
		return s, parley.Stopping
	}
	return s, nil
}

// awaitHead returns when a quiet head has changed, or ctx has ended.
func (h *Hub) awaitHead(ctx context.Context, f Filter, x head) {
	for ok := true; ok && x.quiet(); x, ok = h.peek(f, x.Cursor) {
		if !h.awaitChange(ctx, positionOf(x.Cursor)) || !timing.Sleep(ctx, linger) {
			return
		}
	}
}

// ask calls some shards as delegates.
func (h *Hub) ask(ctx context.Context, delegates shard.Set, q Query, cursors composite, got func(delegate shard.Range, heads []head)) {
	q.Survey = cursors.pack(h.peers.Map().Partitions())
	// A read reports what fails.
	_ = callRead.Each(ctx, h.peers, delegates, func(shard.Range) Query { return q }, func(r shard.Range, s stretch) { got(r, s.Heads) })
}

// survey returns the heads of the shards that answer, and delegates that cover them. It starts with
// those of the last survey, and then tries more and more of the shards that nobody has answered for.
func (h *Hub) survey(ctx context.Context, f Filter, cursors composite) (heads map[shard.Range]head, delegates shard.Set) {
	n, shards := h.opts.Node, h.peers.Map()
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	n.mu.Lock()
	round := n.delegates
	n.mu.Unlock()
	heads = make(map[shard.Range]head, len(shards))
	var tried shard.Set
	for width := 4; ; width *= 2 {
		h.ask(ctx, round, Query{Filter: f}, cursors, func(delegate shard.Range, found []head) {
			for _, x := range found {
				if known, ok := heads[x.Range]; !ok {
					heads[x.Range] = x
					delegates.Add(delegate.From)
				} else if known.quiet() { // one of two leaders is deposed
					heads[x.Range] = x
				}
			}
		})
		var next shard.Set
		for _, r := range shards {
			if round.Meets(r) {
				tried.Add(r.From)
			}
		}
		added := 0
		for _, r := range shards {
			if _, ok := heads[r]; !ok && !tried.Has(r.From) && added < width {
				next.Add(r.From)
				added++
			}
		}
		round = next
		if added == 0 || ctx.Err() != nil {
			break
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delegates = slices.Clone(delegates)
	return heads, delegates
}

// choose moves the cursors to the heads, and returns the shards that a page must read, their number,
// and whether others have events too.
func choose(shards shard.Map, heads map[shard.Range]head, cursors composite) (read shard.Set, count int, more bool) {
	var pending []head
	for _, r := range shards {
		x := heads[r]
		if x.Cursor == "" {
			read, count = addRange(read, r), count+1
			continue
		}
		if cursors.set(r, x.Cursor); !x.quiet() {
			pending = append(pending, x)
		}
	}
	slices.SortFunc(pending, func(a, b head) int {
		return cmp.Or(cmp.Compare(a.Next.Time, b.Next.Time), cmp.Compare(a.Next.Position, b.Next.Position))
	})
	for _, x := range pending[:min(len(pending), readShardsMax)] {
		read, count = addRange(read, x.Range), count+1
	}
	return read, count, len(pending) > readShardsMax
}

func addRange(s shard.Set, r shard.Range) shard.Set {
	for p := r.From; p < r.To; p++ {
		s.Add(p)
	}
	return s
}
