// Package work runs the requests of a shard's leader that may wait for the log, a disk or
// another shard, and sends the replies to all requests.
package work

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/memory"
	"github.com/parleychat/parley/internal/shed"
	"github.com/parleychat/parley/internal/timing"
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

	confirmed chan error // in a cluster, receives the result of Leadership.Confirm
	size      int        // of the request, as taken from Pool.large
}

// Options are the limits of a pool. cluster.Options describes them.
type Options struct {
	Workers, QueueMax, UserQueueMax int
	// UserWorkers is how many workers one user may occupy. Default: a quarter of them.
	UserWorkers int
	// Memory is the server's, or 0 if that is unknown. It sets the limit on the bytes of large requests.
	Memory int
	// Links is nil if the sockets are in this process.
	Links Links
}

// Pool is a limited number of workers with a bounded queue, which users share fairly. Workers start
// on demand, and an idle pool has none.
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

	searches  chan struct{} // one element for each running search
	followers []*Task       // see Follow
	workers   sync.WaitGroup
	loops     sync.WaitGroup
	closed    chan struct{} // closed when the workers have ended

	mu      sync.Mutex // guards below
	queue   queue
	tasks   []*Task
	ended   bool // closed is closed
	shares  map[parley.UserID]share
	closing bool
}

// share is one user's part of the queue and of the workers.
type share struct {
	queued  int
	running int
	held    []Job // the queued jobs that wait for one of the user's running ones
}

// NewPool returns an idle pool.
func NewPool(replies *Replier, opts Options) *Pool {
	p := &Pool{
		opts: opts, replies: replies, shares: make(map[parley.UserID]share), closed: make(chan struct{}),
		searches: make(chan struct{}, max(opts.Workers/4, 1)), large: memory.NewBudget(memory.QueuedRequests.Of(opts.Memory)),
	}
	p.ctx, p.cancel = context.WithCancel(chat.WithExplanations(context.Background()))
	p.queue.arrived.L = &p.mu
	return p
}

// Context returns the context of all jobs. Close cancels it.
func (p *Pool) Context() context.Context { return p.ctx }

// Len returns the number of queued jobs.
func (p *Pool) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.backlog(), 0)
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
func (p *Pool) Go(who parley.Identity, task func()) error {
	return p.Enqueue(Job{Who: who, Then: task})
}

// fewJobs is what opening an app or a chat needs. Users who have fewer in the queue may exceed QueueMax by a third.
const fewJobs = 4

func (p *Pool) queueMax() int { return p.opts.QueueMax + p.opts.QueueMax/3 }

func (p *Pool) refuse() error {
	p.Overloaded.Add(1)
	p.Overload.Raise(timing.Now())
	return parley.Overloaded
}

// Enqueue queues a job, and keeps its request. It never waits.
func (p *Pool) Enqueue(j Job) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Stopping() {
		return parley.Stopping
	}
	s := p.shares[j.Who.User]
	if s.queued >= p.opts.UserQueueMax {
		p.OverloadedUsers.Add(1)
		return parley.Overloaded
	}
	if backlog := p.backlog(); backlog >= p.queueMax() || (s.queued >= fewJobs && backlog >= p.opts.QueueMax) {
		return p.refuse()
	}
	// Asking while the job is queued lets all queued jobs share one round trip.
	if l := p.replies.leadership; l != nil && j.Handle != nil {
		confirmed := make(chan error, 1)
		j.confirmed = confirmed
		l.Confirm(func(err error) { confirmed <- err })
	}
	s.queued++
	p.shares[j.Who.User] = s
	p.push(&j)
	return nil
}

func (p *Pool) work() {
	for j, ok := p.take(false); ok; j, ok = p.take(true) {
		for runs := p.mayRun(&j); runs; j, runs = p.next(j.Who.User) {
			p.run(&j)
		}
	}
}

// mayRun reports whether a job may run now, and holds it otherwise. One user occupies at most
// Options.UserWorkers workers.
func (p *Pool) mayRun(j *Job) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shares[j.Who.User]
	may := s.running < cmp.Or(p.opts.UserWorkers, max(p.opts.Workers/4, 1))
	if may {
		s.queued, s.running = s.queued-1, s.running+1
	} else {
		s.held = append(s.held, *j)
	}
	p.shares[j.Who.User] = s
	return may
}

// next records the end of a user's job, and returns a job that was held for it, if there is one.
func (p *Pool) next(u parley.UserID) (j Job, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shares[u]
	ok = len(s.held) > 0
	if ok {
		j, s.held, s.queued = s.held[0], s.held[1:], s.queued-1
	} else {
		s.running--
	}
	p.shares[u] = s
	if s.queued == 0 && s.running == 0 {
		delete(p.shares, u)
	}
	return j, ok
}

func (p *Pool) run(j *Job) {
	if j.Handle != nil {
		if m, err := p.handle(j); err != nil {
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

func (p *Pool) handle(j *Job) (*wire.ServerMessage, error) {
	if p.congested(j) {
		return nil, p.refuse()
	}
	if j.confirmed != nil {
		select {
		case err := <-j.confirmed:
			if err != nil {
				return nil, err
			}
		case <-p.ctx.Done():
			return nil, p.ctx.Err()
		}
	}
	return j.Handle(p.ctx, j)
}

// BeginSearch reserves one of the slots for work that may read a whole conversation. There are
// few, so that such work leaves workers for other requests. If none is free, BeginSearch waits
// or returns parley.Overloaded. Call EndSearch after a success.
func (p *Pool) BeginSearch(ctx context.Context, wait bool) error {
	select {
	case p.searches <- struct{}{}:
		return nil
	default:
	}
	if !wait {
		return fmt.Errorf("%w: limit of %d concurrent searches reached; retry later", parley.Overloaded, cap(p.searches))
	}
	select {
	case p.searches <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// EndSearch frees the slot that BeginSearch reserved.
func (p *Pool) EndSearch() { <-p.searches }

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
