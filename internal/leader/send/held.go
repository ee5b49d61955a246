package send

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// heldSends queues the sends that must wait: for their attachments to be claimed on disk, for the root
// of their thread, or for another shard to find the users they mention. A session's later sends queue
// after them, which keeps their order.
type heldSends struct {
	path     *Path
	sessions atomic.Int32 // len(queues), which is usually 0

	mu     sync.Mutex // guards below
	queues map[wire.SessionID]*heldQueue
	count  int // of requests in all queues; at most Options.QueueMax
}

type heldQueue struct {
	user     parley.UserID
	requests []*wire.Request
	started  bool // a worker has the queue, or will
}

const (
	heldMax   = 64 // sends of one session
	heldSlice = 8  // sends after which a worker yields to other jobs
)

func (h *heldSends) has(session wire.SessionID) bool {
	if h.sessions.Load() == 0 {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.queues[session] != nil
}

// add appends a copy of a send to its session's queue.
func (h *heldSends) add(session wire.SessionID, user parley.UserID, q *wire.Request) error {
	q, err := work.Copy(q)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.queues[session]
	sessionFull := l != nil && len(l.requests) >= heldMax
	if h.count >= h.path.opts.QueueMax || sessionFull || !h.path.waiting.Take(user, q.SizeVT()) {
		h.path.opts.Pool.Overloaded.Add(1)
		return parley.Overloaded
	}
	if l == nil {
		l = &heldQueue{user: user}
		h.queues[session] = l
		h.sessions.Add(1)
	}
	l.requests = append(l.requests, q)
	h.count++
	return nil
}

// next removes a queue's first send. If there is none, it deletes the queue and returns nil.
func (h *heldSends) next(session wire.SessionID) *wire.Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.queues[session]
	if len(l.requests) == 0 {
		delete(h.queues, session)
		h.sessions.Add(-1)
		return nil
	}
	q := l.requests[0]
	l.requests[0], l.requests = nil, l.requests[1:]
	h.count--
	h.path.waiting.Release(l.user, q.SizeVT())
	return q
}

// start gives a session's new queue to a worker. The session's earlier sends must have been
// appended. It returns false if it has replied with errors instead.
func (h *heldSends) start(session wire.SessionID, who parley.Identity) bool {
	if h.sessions.Load() == 0 {
		return true
	}
	h.mu.Lock()
	l := h.queues[session]
	due := l != nil && !l.started
	if due {
		l.started = true
	}
	h.mu.Unlock()
	return !due || h.schedule(session, who)
}

func (h *heldSends) schedule(session wire.SessionID, who parley.Identity) bool {
	err := h.path.opts.Pool.Go(who, func(ctx context.Context) { h.run(ctx, session, who) })
	if err == nil {
		return true
	}
	for q := h.next(session); q != nil; q = h.next(session) {
		h.path.opts.Replies.Refuse(session, q.Id, err)
	}
	return false
}

func (h *heldSends) run(ctx context.Context, session wire.SessionID, who parley.Identity) {
	for range heldSlice {
		q := h.next(session)
		if q == nil {
			return
		}
		var d parley.Draft
		err := convert.Draft(&d, q.Send)
		if err == nil {
			d.Mentions, err = h.path.mentions(ctx, who.Tenant, q.Send.Mentions)
		}
		if err == nil {
			err = h.send(ctx, session, who, q.Id, &d)
		}
		if err == nil {
			continue
		}
		if first, err := h.path.firstAnswer(ctx, who, &d, err); err != nil {
			h.path.opts.Replies.Refuse(session, q.Id, err)
		} else {
			h.path.opts.Replies.ReplyUnlogged(session, q.Id, first)
		}
	}
	h.schedule(session, who)
}

// send appends a draft. It waits for a reply in a thread, which the next send could overtake while the thread's row is loaded.
func (h *heldSends) send(ctx context.Context, session wire.SessionID, who parley.Identity, id uint32, d *parley.Draft) error {
	if d.Thread == 0 {
		return h.path.sendOne(ctx, session, who, id, d, nil)
	}
	done := make(chan struct{})
	if err := h.path.sendOne(ctx, session, who, id, d, done); err != nil {
		return err
	}
	_ = h.path.opts.Service.Engine().Wait(ctx, done) // the batch replies in any case
	return nil
}
