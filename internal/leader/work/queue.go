package work

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// queue holds the jobs of a Pool, and counts its workers. Pool.mu guards it.
type queue struct {
	jobs fifo
	due  fifo        // jobs that were held, and go first
	full atomic.Bool // a hint that needs no lock

	// The jobs that are set aside wait for a majority, or for their user's other jobs. They have no goroutine.
	unconfirmed map[*Job]struct{}
	held        int // in all shares
	asideMax    int // more of them count towards Options.QueueMax

	ended    tally // of jobs
	burstMax int   // see Pool.queueMax

	turn      chan struct{} // see AwaitTurn; nil while nobody waits
	turnAfter int           // jobs that must start before it is closed

	workers int // goroutines
	busy    int // workers that run a job; above Options.Workers after jobs have resumed
	parked  int // workers whose job waits
	waiting int // workers that wait for arrived, and have not been signalled
	arrived sync.Cond
	retired int         // counts the calls of Pool.retire
	linger  *time.Timer // calls it; nil while no worker has waited since
}

const (
	// lingerTime is the longest that a worker waits for a job.
	lingerTime = 5 * time.Second
	// lingeringMax is how many do so. Their stacks have grown, which makes them cheaper than new ones.
	lingeringMax = 256
)

// fifo is a queue of jobs.
type fifo struct {
	jobs  []*Job // from first on
	first int
}

func (f *fifo) len() int { return len(f.jobs) - f.first }

func (f *fifo) push(j *Job) {
	if len(f.jobs) == cap(f.jobs) && f.first >= len(f.jobs)/2 {
		f.jobs, f.first = slices.Delete(f.jobs, 0, f.first), 0
	}
	f.jobs = append(f.jobs, j)
}

func (f *fifo) peek() *Job { return f.jobs[f.first] }

func (f *fifo) pop() *Job {
	j := f.jobs[f.first]
	f.jobs[f.first] = nil
	f.first++
	return j
}

// backlog returns how many jobs must wait for a busy worker. It is negative if workers are free.
func (p *Pool) backlog() int {
	q := &p.queue
	return q.jobs.len() + q.due.len() - max(p.opts.Workers-q.busy, 0)
}

// load returns the number that Options.QueueMax limits.
func (p *Pool) load() int {
	q := &p.queue
	return p.backlog() + max(len(q.unconfirmed)+q.held-q.asideMax, 0)
}

// turnWaitMax keeps a few slow jobs from failing logins.
const turnWaitMax = time.Second

// AwaitTurn waits until the jobs that are queued have started, if there are many. Logins call it, so that a crowd gets in no faster than
// the workers answer its first requests. It takes no place in the queue.
func (p *Pool) AwaitTurn(ctx context.Context) error {
	p.mu.Lock()
	q := &p.queue
	if q.turn == nil && q.jobs.len() > 0 && p.backlog() > p.opts.QueueMax/8 {
		q.turn, q.turnAfter = make(chan struct{}), q.jobs.len()
	}
	turn := q.turn
	p.mu.Unlock()
	if turn == nil {
		return nil
	}
	select {
	case <-turn:
		return nil
	case <-time.After(turnWaitMax):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// push adds a job that can start.
func (p *Pool) push(j *Job) {
	p.queue.jobs.push(j)
	p.wake()
}

// wake finds one more worker for the queued jobs, unless enough are running or starting.
func (p *Pool) wake() {
	q := &p.queue
	q.full.Store(p.isFull(p.backlog()))
	switch active := q.workers - q.waiting - q.parked; {
	case active >= p.opts.Workers || active-q.busy >= q.jobs.len()+q.due.len():
	case q.waiting > 0:
		q.waiting--
		q.arrived.Signal()
	default:
		q.workers++
		p.workers.Go(p.work)
	}
}

// take ends a worker's last job, if it had one. It returns the next, or nil if the worker must end.
func (p *Pool) take(last *running) *Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := &p.queue
	if last != nil {
		last.end()
		q.ended.add()
	}
	for retired := q.retired; ; q.arrived.Wait() {
		if j := p.next(); j != nil {
			q.busy++
			p.wake()
			return j
		}
		q.full.Store(p.isFull(p.backlog()))
		if p.closing || q.retired != retired || q.waiting >= lingeringMax {
			q.workers--
			if q.workers == 0 {
				q.jobs, q.due = fifo{}, fifo{}
			}
			return nil
		}
		q.waiting++
		if q.linger == nil {
			q.linger = time.AfterFunc(lingerTime, p.retire)
		}
	}
}

// next removes the first job that may start now, or returns nil.
func (p *Pool) next() *Job {
	q := &p.queue
	if q.busy >= p.opts.Workers {
		return nil
	}
	if q.due.len() > 0 {
		return q.due.pop()
	}
	for q.jobs.len() > 0 {
		j := q.jobs.pop()
		if q.turn != nil {
			q.turnAfter--
			if q.turnAfter == 0 {
				close(q.turn)
				q.turn = nil
			}
		}
		if p.admit(j) {
			return j
		}
	}
	return nil
}

// retire ends the workers that have no job.
func (p *Pool) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := &p.queue
	if q.linger != nil {
		q.linger.Stop()
	}
	q.retired, q.waiting, q.linger = q.retired+1, 0, nil
	q.arrived.Broadcast()
}
