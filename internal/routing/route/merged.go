package route

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// Limits of sync, list and badge requests in progress.
const (
	mergesMax        = 4096
	sessionMergesMax = 64
	fewMerges        = 8 // of a user who may use the reserve of mergesMax
	mergeTimeout     = 30 * time.Second
	// partitionsTimeout is how long the home may take before all shards are asked.
	partitionsTimeout = time.Second
)

// The protocol's limits of a page, which a leader applies too.
const (
	syncMax      = 200
	listMax      = 100
	listDefault  = 50
	pageBytesMax = 160 << 10
)

// merge answers a sync, list or badge request on a goroutine of its own.
func (r *Router) merge(s *session, q *wire.Request) {
	placed := r.merges.Take(s.who.User, fair.WithReserve(mergesMax, fewMerges))
	release := func() {
		if placed {
			r.merges.Release(s.who.User)
		}
		s.merges.Add(-1)
	}
	if s.merges.Add(1) > sessionMergesMax || !placed || r.context.Err() != nil {
		release()
		r.reply(s, q.Id, nil, parley.Overloaded)
		r.sockets.Flush()
		return
	}
	id, g := q.Id, &merger{router: r, session: s}
	run := g.badge
	if q.Sync != nil {
		g.cursor, g.limit, run = bytes.Clone(q.Sync.Cursor), cmp.Or(min(q.Sync.Limit, syncMax), syncMax), g.sync
	} else if q.List != nil {
		g.cursor, g.limit, g.archived, run = bytes.Clone(q.List.Cursor), cmp.Or(min(q.List.Limit, listMax), listDefault), q.List.Archived, g.list
	}
	r.running.Go(func() {
		ctx, cancel := context.WithTimeout(r.context, mergeTimeout)
		defer cancel()
		m, err := run(ctx, merge.Shards{Map: func() shard.Map { return r.table.Load().shards }, Need: r.partitions(ctx, s)})
		release()
		r.reply(s, id, m, err)
		r.sockets.Flush()
	})
}

// partitions returns those in which a user may have conversations, or nil for all.
func (r *Router) partitions(ctx context.Context, s *session) shard.Set {
	ctx, cancel := context.WithTimeout(ctx, partitionsTimeout)
	defer cancel()
	set, _ := r.table.Load().home(s.who).uplink.Partitions(ctx, s.who) // nil after an error
	return set
}

// merger is one merged request.
type merger struct {
	router   *Router
	session  *session
	cursor   []byte
	limit    uint32
	archived bool
}

// call is the link.Receiver of a merger's request to one shard. It has room for the answer.
type call chan answer

type answer struct {
	code  parley.Code
	reply []byte
}

// Receive implements link.Receiver.
func (c call) Receive(code parley.Code, reply []byte) { c <- answer{code, bytes.Clone(reply)} }

// ask sends a request to the shard that owns exactly a range.
func (g *merger) ask(ctx context.Context, r shard.Range, q *wire.Request) (*wire.ServerMessage, error) {
	c, ok, counted := make(call, 1), false, false
	g.router.routing.RLock()
	t := g.router.table.Load()
	m := t.exactly(r)
	if m != nil {
		ok, counted = m.beginWait(t)
		if ok {
			q.Id = 1
			m.uplink.Forward(g.session.link, link.Origin{Receiver: c}, q)
		}
	}
	g.router.routing.RUnlock()
	if !ok {
		return nil, parley.Unavailable
	} else if counted {
		defer m.waiting.Add(-1)
	}
	select {
	case a := <-c:
		if len(a.reply) == 0 {
			return nil, parley.Unavailable
		}
		return decode(a.code, a.reply)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (g *merger) limits() merge.Limits {
	return merge.Limits{States: int(g.limit), Bytes: pageBytesMax}
}

func summary(s *wire.State) merge.Summary {
	v := merge.Summary{Version: parley.Version(s.Version), Changed: s.Changed, Active: s.Active, Bytes: s.SizeVT() + 4}
	copy(v.Conversation[:], s.Conversation)
	return v
}

func (g *merger) sync(ctx context.Context, shards merge.Shards) (*wire.ServerMessage, error) {
	r, s := g.router, g.session
	r.syncs(s, shards.Need)
	if shards.Need != nil { // without the home, only attachments find out that the session is revoked
		shards.Unchanged = g.unchanged
	}
	var prompt atomic.Bool // a shard is silent although it has a link, so no new link will prompt the client
	var incarnation atomic.Uint64
	incarnation.Store(uint64(s.link.Incarnation()))
	page, err := merge.Sync(ctx, shards, g.cursor, g.limits(), summary,
		func(ctx context.Context, in shard.Range, cursor []byte, limit int) (merge.SyncPage[*wire.State], error) {
			m, err := g.ask(ctx, in, &wire.Request{Sync: &wire.Sync{Cursor: cursor, Limit: uint32(limit)}})
			if t := r.table.Load(); errors.Is(err, parley.Unavailable) && int(in.From) < len(t.owners) && t.owners[in.From].uplink.Linked() {
				prompt.Store(true)
			}
			p := m.GetSyncPage()
			if p != nil && p.Incarnation != uint64(s.link.Incarnation()) {
				incarnation.Store(p.Incarnation)
			}
			return merge.SyncPage[*wire.State]{
				States: p.GetStates(), Cursor: p.GetCursor(), More: p.GetMore(), Authoritative: p.GetAuthoritative(),
			}, err
		})
	if page.Unavailable && prompt.Load() {
		r.sockets.PushesLostFor([]wire.SessionID{s.id})
	}
	return &wire.ServerMessage{SyncPage: &wire.SyncPage{
		States: page.States, Cursor: page.Cursor, More: page.More, Authoritative: page.Authoritative,
		Unavailable: page.Unavailable, Incarnation: incarnation.Load(),
	}}, err
}

func (g *merger) list(ctx context.Context, shards merge.Shards) (*wire.ServerMessage, error) {
	page, err := merge.List(ctx, shards, g.cursor, g.limits(), summary,
		func(ctx context.Context, in shard.Range, cursor []byte, limit int) (merge.ListPage[*wire.State], error) {
			m, err := g.ask(ctx, in, &wire.Request{List: &wire.GetList{Cursor: cursor, Limit: uint32(limit), Archived: g.archived}})
			p := m.GetListPage()
			return merge.ListPage[*wire.State]{Pinned: p.GetPinned(), States: p.GetStates(), Cursor: p.GetCursor()}, err
		})
	return &wire.ServerMessage{ListPage: &wire.ListPage{Pinned: page.Pinned, States: page.States, Cursor: page.Cursor}}, err
}

func (g *merger) badge(ctx context.Context, shards merge.Shards) (*wire.ServerMessage, error) {
	answers, err := merge.All(ctx, shards, func(ctx context.Context, in shard.Range) (*wire.ServerMessage, error) {
		return g.ask(ctx, in, &wire.Request{Badge: &wire.GetBadge{}})
	})
	sum := new(wire.Badge)
	for _, m := range answers {
		sum.Unread += m.Badge.GetUnread()
		sum.Conversations += m.Badge.GetConversations()
		sum.Mentions += m.Badge.GetMentions()
		sum.Threads += m.Badge.GetThreads()
		sum.UnreadBlocked += m.Badge.GetUnreadBlocked()
		sum.Total += m.Badge.GetTotal()
	}
	return &wire.ServerMessage{Badge: sum}, err
}
