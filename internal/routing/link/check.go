package link

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
)

// A check asks a leader whether a sync from a cursor would find nothing. It needs no attachment, so
// a sync attaches a session only to the shards that have something for it.

// Check is a check in flight.
type Check struct {
	up          *Uplink
	call        uint32
	answer      <-chan authenticated // nil if nothing was sent
	incarnation uint64
}

// BeginCheck sends a check if it can, and does not wait. The session must be attached, or its
// user's entry must be in the connection registry. Call Wait once.
func (l *Uplink) BeginCheck(s *Session, cursor []byte) Check {
	o := l.out.Load()
	if o == nil {
		return Check{}
	}
	id, answer := l.newCall()
	b, ok := o.begin(kindCheck, requestBytesMax)
	if !ok {
		l.endCall(id)
		return Check{}
	}
	o.end(append(appendIdentity(appendU32(b, id), s.who), cursor...))
	o.flush()
	return Check{l, id, answer, s.incarnation}
}

// Wait returns the cursor of the sync's empty page. The session then gets the shard's pushes, or is
// prompted to sync. It returns nil if the sync itself must be sent, for whatever reason.
func (c Check) Wait(ctx context.Context) []byte {
	if c.answer == nil {
		return nil
	}
	var a authenticated
	select {
	case a = <-c.answer:
	case <-ctx.Done():
		if !c.up.endCall(c.call) { // it was answered, perhaps while another check used up the time
			a = <-c.answer
		}
	}
	if a.incarnation != c.incarnation || len(a.cursor) == 0 {
		return nil
	}
	return a.cursor
}

// The limits of a hub's checks. They may wait for a disk, so the link's reader queues them.
const (
	checksMax    = 4096
	checkWorkers = 8
	// checkAgeMax is how long one may wait in the queue. The gateway has sent the sync by then.
	checkAgeMax = time.Second
)

type checks struct {
	mu      sync.Mutex // guards below
	queue   []check
	workers int
	users   map[parley.UserID]bool // each has one check at most, so that none can occupy all workers
}

type check struct {
	port   *port
	call   uint32
	who    parley.Identity
	cursor []byte
	came   time.Time
}

// check carries out kindCheck.
func (p *port) check(f *fields) {
	c, h := check{p, f.u32(), f.identity(), bytes.Clone(f.rest()), time.Now()}, p.hub
	if f.torn || h.options.Unchanged == nil || (p.registered != 0 && !h.fanout.Reaches(c.who.User, p.registered)) || !h.checks.add(c) {
		c.answer(nil, 0)
	}
}

func (q *checks) add(c check) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == checksMax || q.users[c.who.User] {
		return false
	}
	if q.users == nil {
		q.users = make(map[parley.UserID]bool)
	}
	q.users[c.who.User] = true
	q.queue = append(q.queue, c)
	if q.workers < checkWorkers {
		q.workers++
		h := c.port.hub
		h.serving.Add(1)
		idleCheckers.start(h)
	}
	return true
}

// checkerPool passes a hub to a goroutine that has finished another's checks. A new one would have
// to grow its stack for each check. Each goroutine waits on a channel of its own, because waiting
// on a global one would stop simulated time.
type checkerPool struct {
	mu   sync.Mutex
	idle []chan *Hub
}

var idleCheckers checkerPool

const checkerIdleMax = 200 * time.Millisecond

func (p *checkerPool) start(h *Hub) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		go p.run(h)
		return
	}
	p.idle[last] <- h
	p.idle = p.idle[:last]
}

func (p *checkerPool) run(h *Hub) {
	next := make(chan *Hub, 1)
	timer := time.NewTimer(checkerIdleMax)
	for {
		h.checks.work()
		h.serving.Done()
		p.mu.Lock()
		p.idle = append(p.idle, next)
		p.mu.Unlock()
		timer.Reset(checkerIdleMax)
		select {
		case h = <-next:
		case <-timer.C:
			if p.leave(next) {
				return
			}
			h = <-next
		}
	}
}

// leave removes an idle goroutine's channel. It reports false if start has just sent a hub on it.
func (p *checkerPool) leave(next chan *Hub) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.idle, next)
	if i >= 0 {
		p.idle = slices.Delete(p.idle, i, i+1)
	}
	return i >= 0
}

func (q *checks) work() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.queue) > 0 {
		c := q.queue[0]
		q.queue[0], q.queue = check{}, q.queue[1:]
		q.mu.Unlock()
		if time.Since(c.came) < checkAgeMax {
			c.port.hub.options.Unchanged(c.port.context, c.who, c.cursor, c.answer)
		} else {
			c.answer(nil, 0)
		}
		q.mu.Lock()
		delete(q.users, c.who.User)
	}
	q.queue = nil
	q.workers--
}

func (c check) answer(cursor []byte, incarnation parley.Incarnation) {
	o := c.port.out
	if b, ok := o.begin(kindChecked, always); ok {
		o.end(append(appendU64(appendU32(b, c.call), uint64(incarnation)), cursor...))
	}
	o.flush()
}
