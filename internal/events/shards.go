package events

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// Each shard has its own outbox and runs every consumer on it. The halves of a split start with
// the same outbox, and each skips the other's events. This file has what concerns all shards.

var (
	callRead   = shard.Method[Query, stretch]{Name: "events.read"}
	callStats  = shard.Method[bool, Stats]{Name: "events.stats"}
	callEnable = shard.Method[bool, bool]{Name: "events.enable"}
	callTime   = shard.Method[chat.Position, int64]{Name: "events.time"}
	callReplay = shard.Method[replay, bool]{Name: "events.replay"}
)

const (
	// callTimeout covers an election, and a lookup of users that waits for one.
	callTimeout = 6 * time.Second
	// replayMargin allows for the clocks of other shards in a replay from an event's ID.
	replayMargin = time.Minute
)

// peersOf returns nil unless the store is one of several shards.
func peersOf(s *chat.Service) *shard.Peers {
	if p := chat.PeersOf(s); p.Several() {
		return p
	}
	return nil
}

func (h *Hub) serveShards() {
	term, p := h.opts.Term, h.peers
	h.opts.Node.add(h)
	callRead.HandleDuring(term, p, h.read)
	callStored.HandleDuring(term, p, h.serveStored)
	callStats.HandleDuring(term, p, func(context.Context, bool) (Stats, error) { return h.Stats(), nil })
	callEnable.HandleDuring(term, p, func(ctx context.Context, _ bool) (bool, error) { return true, h.Enable(ctx) })
	callReplay.HandleDuring(term, p, func(ctx context.Context, r replay) (bool, error) { return true, h.replay(ctx, r) })
	callTime.HandleDuring(term, p, func(_ context.Context, p chat.Position) (at int64, _ error) {
		_ = h.outbox.Read(p-1, func(c *chat.Change) bool { at = c.Time; return false }) // 0 if it is gone
		return at, nil
	})
}

// cause picks one of the errors of several shards, if possible one that a retry cannot fix.
func cause(err error) error {
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // only the joins of Method.Each
	if !ok {
		return err
	}
	for _, e := range joined.Unwrap() {
		err = cause(e)
		if final(err) {
			break
		}
	}
	return err
}

func final(err error) bool {
	code, ok := errors.AsType[parley.Code](err)
	return ok && !code.Retry()
}

// EnableAll turns the outbox on in every shard. Those that do not answer follow when they are back.
func (h *Hub) EnableAll(ctx context.Context) error {
	err := h.Enable(ctx)
	if err == nil && h.peers != nil && !h.enableOthers(ctx) {
		signal(h.unspread)
	}
	return err
}

// enableOthers reports whether every shard's outbox is known to be on.
func (h *Hub) enableOthers(ctx context.Context) bool {
	n := h.opts.Node
	n.mu.Lock()
	var want shard.Set
	for p := range parley.PartitionID(h.peers.Map().Partitions()) {
		if !n.enabled.Has(p) {
			want.Add(p)
		}
	}
	n.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return callEnable.Each(ctx, h.peers, want, func(shard.Range) bool { return true }, func(r shard.Range, _ bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.enabled = addRange(n.enabled, r)
	}) == nil
}

// spread turns the other shards' outboxes on once this shard needs them. The hubs of a node take
// turns, so that usually only the first makes any calls.
func (h *Hub) spread(ctx context.Context) {
	for needed := false; timing.Sleep(ctx, keepEvery); {
		needed = needed || h.opts.Everywhere()
		if !needed {
			select {
			case <-h.unspread:
				needed = true
			case <-time.After(keepIdle):
			case <-ctx.Done():
			}
			continue
		}
		select {
		case h.opts.Node.spreading <- struct{}{}:
		case <-ctx.Done():
			return
		}
		done := h.enableOthers(ctx)
		if <-h.opts.Node.spreading; done {
			return
		}
	}
}

// Overview returns Stats for all shards together.
func (h *Hub) Overview(ctx context.Context) (Stats, error) {
	if h.peers == nil {
		return h.Stats(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	all, cursors := Stats{Enabled: true}, map[string]composite{}
	err := callStats.Each(ctx, h.peers, h.peers.All(), func(shard.Range) bool { return true }, func(r shard.Range, s Stats) {
		all.Enabled, all.Bytes, all.BytesMax = all.Enabled && s.Enabled, all.Bytes+s.Bytes, all.BytesMax+s.BytesMax
		for _, c := range s.Consumers {
			i := slices.IndexFunc(all.Consumers, func(o ConsumerStats) bool { return o.Name == c.Name })
			if i < 0 {
				all.Consumers, cursors[c.Name] = append(all.Consumers, c), composite{0: Oldest}
			} else {
				all.Consumers[i].add(&c)
			}
			cursors[c.Name].set(r, c.Cursor)
		}
	})
	for i, c := range all.Consumers {
		all.Consumers[i].Cursor = h.format(cursors[c.Name])
	}
	return all, cause(err)
}

func (s *ConsumerStats) add(o *ConsumerStats) {
	s.Lag, s.Backlog = max(s.Lag, o.Lag), s.Backlog+o.Backlog
	s.Published, s.Failures, s.Gaps = s.Published+o.Published, s.Failures+o.Failures, s.Gaps+o.Gaps
	s.Suspended, s.Error = s.Suspended || o.Suspended, cmp.Or(s.Error, o.Error)
}

// replay is a call of Replay, for one shard.
type replay struct {
	Consumer, Cursor string
	Time             int64 // of the event, if Cursor is an ID
}

func (h *Hub) replayAll(ctx context.Context, consumer, cursor string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	partitions := h.peers.Map().Partitions()
	cursors, err := parseComposite(cursor, partitions)
	if err != nil {
		return err
	}
	var at int64
	if id, ok := parseID(cursor); ok && id[1] < uint64(partitions) {
		at, err = callTime.Call(ctx, h.peers, parley.PartitionID(id[1]), chat.Position(id[2]))
		if err != nil {
			return err
		}
	}
	ask := func(r shard.Range) replay { return replay{consumer, cursors.at(r.From), at} }
	return cause(callReplay.Each(ctx, h.peers, h.peers.All(), ask, nil))
}

var errForeignID = fmt.Errorf("%w: in a cluster of several shards an event's id has no position in the other shards; "+
	"use the cursor of a page", parley.BadRequest)

// foreignID reports whether a cursor is the ID of an event that this outbox has never had.
func (h *Hub) foreignID(cursor string) bool {
	id, ok := parseID(cursor)
	if !ok || h.peers == nil || h.peers.Owns(parley.PartitionID(id[1])) {
		return false
	}
	return !slices.ContainsFunc(engine.Splits(h.outbox.Service.Engine()), func(s engine.Split) bool {
		return s.Parent.Has(parley.PartitionID(id[1])) && id[2] <= uint64(s.LSN)
	})
}

// before returns the position of the last event that is older than a time.
func (h *Hub) before(at int64) (chat.Position, error) {
	after, _, err := h.resolve(Oldest)
	if err != nil {
		return 0, err
	}
	for _, s := range h.files.Spans() {
		if s.Time < at {
			after = max(after, chat.Position(s.Last))
		}
	}
	_ = h.outbox.Read(after, func(c *chat.Change) bool { // the consumer reports what is missing
		if c.Time < at {
			after = c.Position
		}
		return c.Time < at
	})
	return after, nil
}
