// Package work runs the requests of a shard's leader that may wait for the log, a disk or
// another shard, and sends the replies to all requests.
package work

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/routing/shed"
	"github.com/parleychat/parley/wire"
)

// Handler returns the reply to a job's request.
type Handler func(ctx context.Context, j *Job) (*wire.ServerMessage, error)

// Job is a request for a worker.
type Job struct {
	Session wire.SessionID
	Who     parley.Identity
	Request *wire.Request
	Handle  Handler // nil if there is nothing to reply to
	Then    func()  // runs after the reply; the handler may set it

	// Conversation is the parsed ID in a request that is declared with shard=conversation. The dispatcher sets it.
	Conversation parley.ConversationID

	task  func(context.Context) // see Pool.Go
	share *share
	err   error // in a cluster, the result of Leadership.Confirm
	size  int   // of the request, as taken from Pool.large
}

// Options are the limits of a pool. leader.Options describes them.
type Options struct {
	Workers, QueueMax, UserQueueMax int
	// UserWorkers is how many workers one user may occupy. Default: a quarter of them.
	UserWorkers int
	// Memory is the server's, or 0 if that is unknown. It sets the limit on the bytes of large requests.
	Memory int
	// Links is nil if the sockets are in this process.
	Links Links
	// Parking lets jobs give up their workers while they wait; see yield.Park. If it is nil, they keep them.
	Parking *Parking
}

// Pool is a limited number of workers with a bounded queue, which users share fairly. Workers start
// on demand, and an idle pool has none. A job that waits for a commit or another shard does not count as one.
type Pool struct {
	// Overloaded counts the requests rejected at QueueMax, and OverloadedUsers those
	// rejected at UserQueueMax.
	Overloaded, OverloadedUsers atomic.Uint64
	// Overload is raised when the queue is full.
	Overload shed.Signal

	opts    Options
	replies *Replier
	large   *memory.Budget
	ctx     context.Context
	cancel  context.CancelFunc

	followers []*Task // see Follow
	workers   sync.WaitGroup
	loops     sync.WaitGroup
	closed    chan struct{} // closed when the workers have ended

	mu      sync.Mutex // guards below
	queue   queue
	tasks   []*Task
	ended   bool // closed is closed
	shares  map[parley.UserID]*share
	closing bool
}

// NewPool returns an idle pool.
func NewPool(replies *Replier, opts Options) *Pool {
	p := &Pool{
		opts: opts, replies: replies, shares: make(map[parley.UserID]*share), closed: make(chan struct{}),
		large: memory.NewBudget(memory.QueuedRequests.Of(opts.Memory)),
	}
	p.ctx, p.cancel = context.WithCancel(chat.WithExplanations(context.Background()))
	p.queue.arrived.L = &p.mu
	p.queue.burstMax = min(16*opts.QueueMax, memory.QueuedRequests.Of(opts.Memory)/memory.Small)
	p.queue.asideMax = min(4*opts.QueueMax, memory.ParkedRequests.Of(opts.Memory)/int(yield.Commit))
	return p
}

// Context returns the context of background work, and the parent of each job's. Close cancels it.
func (p *Pool) Context() context.Context { return p.ctx }

// Len returns the number of queued jobs.
func (p *Pool) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.load(), 0)
}

// Submit queues a copy of a request, whose memory belongs to the caller.
func (p *Pool) Submit(session wire.SessionID, who parley.Identity, q *wire.Request, h Handler) error {
	if p.queue.full.Load() { // saves the copy; Enqueue makes the check that counts
		return p.refuse()
	}
	size := q.SizeVT()
	if !p.large.Take(who.User, size) {
		return p.refuse()
	}
	q, err := Copy(q)
	if err == nil {
		err = p.Enqueue(Job{Session: session, Who: who, Request: q, Handle: h, size: size})
	}
	if err != nil {
		p.large.Release(who.User, size)
	}
	return err
}

// Go queues a task that has no reply. It counts against the user's share.
func (p *Pool) Go(who parley.Identity, task func(context.Context)) error {
	return p.Enqueue(Job{Who: who, task: task})
}

// queueMax returns the limit for users who have few jobs. Workers that are quick can take a longer queue.
// Rejecting a burst that they would finish in a second or two only sends its clients into a longer backoff.
func (p *Pool) queueMax() int {
	return max(p.opts.QueueMax+p.opts.QueueMax/3, min(p.queue.ended.recent(), p.queue.burstMax))
}

// isFull reports whether a number of jobs has reached queueMax. It seldom reads the clock.
func (p *Pool) isFull(jobs int) bool { return jobs >= p.opts.QueueMax && jobs >= p.queueMax() }

func (p *Pool) refuse() error {
	p.Overloaded.Add(1)
	p.Overload.Raise(timing.Now())
	return parley.Overloaded
}

// Enqueue queues a job, and keeps its request. It never waits.
func (p *Pool) Enqueue(j Job) error {
	unconfirmed := p.replies.Replicated() && j.Handle != nil
	if err := p.add(&j, unconfirmed); err != nil || !unconfirmed {
		return err
	}
	p.replies.leadership.Confirm(func(err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.confirm(&j, err)
	})
	return nil
}

func (p *Pool) add(j *Job, unconfirmed bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Stopping() {
		return parley.Stopping
	}
	s, queued := p.shares[j.Who.User], 0
	if s != nil {
		queued = s.queued
	}
	if queued >= p.opts.UserQueueMax {
		p.OverloadedUsers.Add(1)
		return parley.Overloaded
	}
	if load := p.load(); p.isFull(load) || (queued >= fewJobs && load >= p.opts.QueueMax) {
		return p.refuse()
	}
	if s == nil {
		s = &share{user: j.Who.User}
		p.shares[s.user] = s
	}
	s.queued++
	j.share = s
	if !unconfirmed {
		p.push(j)
		return nil
	}
	if p.queue.unconfirmed == nil {
		p.queue.unconfirmed = make(map[*Job]struct{})
	}
	p.queue.unconfirmed[j] = struct{}{}
	return nil
}

// confirm queues a job whose wait for a majority has ended, unless Close has done so. The caller holds the lock.
func (p *Pool) confirm(j *Job, err error) {
	if _, waits := p.queue.unconfirmed[j]; waits {
		delete(p.queue.unconfirmed, j)
		j.err = err
		p.push(j)
	}
}

func (p *Pool) work() {
	for j := p.take(nil); j != nil; {
		r := &running{Context: p.ctx, pool: p, share: j.share, confirmed: j.Handle != nil, first: j.amends()}
		p.run(r, j)
		j = p.take(r)
	}
}

func (p *Pool) run(ctx context.Context, j *Job) {
	switch {
	case j.task != nil:
		j.task(ctx)
	case j.err != nil:
		p.replies.Refuse(j.Session, j.Request.Id, j.err)
	case p.congested(j):
		p.replies.Refuse(j.Session, j.Request.Id, p.refuse())
	case j.Handle != nil:
		if m, err := j.Handle(ctx, j); err != nil {
			p.replies.Refuse(j.Session, j.Request.Id, err)
		} else {
			p.replies.Reply(j.Session, j.Request.Id, m)
		}
	}
	if j.Then != nil {
		j.Then()
	}
	p.large.Release(j.Who.User, j.size)
	p.replies.Flush()
}

// Loop runs a background job, which must return when Sleep returns false. Close waits for it.
// Recurring work is a Task.
func (p *Pool) Loop(f func()) { p.loops.Go(f) }

// Sleep pauses a background loop. It returns false once the pool's workers have ended.
func (p *Pool) Sleep(d time.Duration) bool {
	select {
	case <-p.closed:
		return false
	case <-time.After(d):
		return true
	}
}

// Stopping reports whether Close has been called.
func (p *Pool) Stopping() bool { return p.replies.stopping.Load() }

// closeWait is how long Close lets the workers go on. A queue of searches can take arbitrarily long.
const closeWait = time.Second

// Close rejects new jobs, calls drain, and waits for the queued jobs and then for the loops.
// It may be called more than once.
func (p *Pool) Close(drain func()) {
	p.mu.Lock()
	p.replies.stopping.Store(true)
	again := p.closing
	p.closing = true
	for j := range p.queue.unconfirmed {
		p.confirm(j, context.Canceled)
	}
	p.mu.Unlock()
	p.retire()
	defer p.cancel()
	defer time.AfterFunc(closeWait, p.cancel).Stop()
	if p.replies.Replicated() { // the next leader replies instead
		p.cancel()
	}
	drain()
	p.workers.Wait()
	if !again {
		p.endTasks()
	}
	p.loops.Wait()
}

// Copy copies a request through its encoding. proto.Clone would share the strings, which point
// into the socket's buffer.
func Copy(q *wire.Request) (*wire.Request, error) {
	b, err := q.MarshalVT()
	if err != nil {
		return nil, fmt.Errorf("copy request: %w", err)
	}
	c := &wire.Request{}
	if err := c.UnmarshalVT(b); err != nil {
		return nil, fmt.Errorf("copy request: %w", err)
	}
	return c, nil
}
