package work

import (
	"context"
	"sync/atomic"

	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/base/yield"
)

// Parking limits the memory of the jobs that have given up their workers to wait. The pools of a process share one.
type Parking struct {
	limit int64
	used  atomic.Int64
}

// NewParking returns the limit for a server with so many bytes of memory, or 0 if that is unknown.
func NewParking(serverMemory int) *Parking {
	return &Parking{limit: int64(memory.ParkedRequests.Of(serverMemory))}
}

func (x *Parking) take(n yield.Cost) bool {
	if x.used.Add(int64(n)) > x.limit {
		x.release(n)
		return false
	}
	return true
}

func (x *Parking) release(n yield.Cost) { x.used.Add(-int64(n)) }

// crowded reports whether half is in use. The rest is for users who have few jobs.
func (x *Parking) crowded() bool { return x != nil && x.used.Load() >= x.limit/2 }

// running is the context of a job that has started, and its yield.Parker.
type running struct {
	context.Context
	pool      *Pool
	share     *share
	confirmed bool // a majority has confirmed the leader since the job arrived

	// Guarded by Pool.mu.
	waits int        // in progress
	cost  yield.Cost // taken from the Parking until the job ends, because it keeps its memory when it resumes
	ended bool       // the context can outlive the job
	first bool       // it has set share.amends, and has not parked since
}

func (r *running) Value(key any) any {
	if key == (yield.ParkerKey{}) {
		return r
	}
	return r.Context.Value(key)
}

// Park implements yield.Parker. If there is no room, the job keeps its worker, and the queue fills.
func (r *running) Park(cost yield.Cost) bool {
	p := r.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.ended || p.opts.Parking == nil || (cost > r.cost && !p.opts.Parking.take(cost-r.cost)) {
		return false
	}
	r.cost = max(r.cost, cost)
	r.waits++
	if r.waits == 1 {
		p.queue.busy--
		p.queue.parked++
		r.share.running--
		r.share.parked++
		r.release()
		p.wake()
	}
	return true
}

// Unpark implements yield.Parker. The job does not wait for a worker, because those that have one may be waiting
// for its locks. Instead, no job starts while too many run.
func (r *running) Unpark() {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	r.waits--
	if r.waits == 0 && !r.ended {
		r.resume()
	}
}

func (r *running) resume() {
	r.pool.queue.busy++
	r.pool.queue.parked--
	r.share.running++
	r.share.parked--
}

// release lets the user's next jobs start.
func (r *running) release() {
	if r.first {
		r.first, r.share.amends = false, false
	}
	r.pool.release(r.share)
}

// end gives back all that the job has. The caller holds Pool.mu.
func (r *running) end() {
	p := r.pool
	r.ended = true
	if r.waits > 0 { // of a goroutine that the job has left behind
		r.resume()
	}
	if r.cost > 0 {
		p.opts.Parking.release(r.cost)
	}
	p.queue.busy--
	r.share.running--
	r.release()
	if s := r.share; s.queued+s.running+s.parked == 0 {
		delete(p.shares, s.user)
	}
}
