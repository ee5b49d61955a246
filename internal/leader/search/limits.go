package search

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/chat"
)

// Limits of the searches that run at once.
const (
	runningMax = 32 // in the process
	userMax    = 1  // of a user, at one shard
	backendMax = 4  // of a tenant's backend, at one shard
)

// A search measures its work in bytes of text, which saves reading the clock for each message.
const (
	sliceWork        = 32 << 10 // between two rests: about 0.2 ms
	messageWork      = 48       // besides the body
	conversationWork = 1 << 10
	hitWork          = 8  // for each byte
	markdownWork     = 32 // for each byte
)

const (
	// cpuShare says that searches get one in this many CPU cycles when they compete.
	cpuShare = 8
	// sliceMax limits the time that one slice is charged. Waiting for a disk or a CPU counts, so
	// that searches slow down when the node is short of either.
	sliceMax = 10 * time.Millisecond
	// lateFree is how late a timer may fire on an idle machine. More is time spent waiting for a CPU.
	lateFree = 2 * time.Millisecond
	// busyFor is how long after a write the store counts as busy.
	busyFor = 100 * time.Millisecond
)

// limiter admits searches, and shares out their CPU time.
type limiter struct {
	mu      sync.Mutex // guards below
	callers map[caller]int
	parts   map[searchID]int
	running int
	free    time.Time // when the slices so far are paid for
}

type caller struct {
	service *chat.Service
	who     parley.Identity // without a user for the backend
}

// process is the only limiter, because the socket, the REST API and all shards of a node share its CPUs.
var process = &limiter{callers: make(map[caller]int), parts: make(map[searchID]int)}

func (l *limiter) admit(s *chat.Service, q *Query) (leave func(), err error) {
	c, limit, whose := caller{s, q.By}, userMax, "user"
	if q.Backend {
		c.who.User, limit, whose = parley.UserID{}, backendMax, "backend"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.callers[c] >= limit {
		return nil, fmt.Errorf("%w: limit of %d concurrent message searches for one %s reached; retry later", parley.Overloaded, limit, whose)
	}
	own := 1
	for other, n := range l.callers {
		if other.who == c.who { // at any shard
			own += n
		}
	}
	if limit := fair.WithReserve(runningMax, 1).For(own); l.running >= limit {
		return nil, fmt.Errorf("%w: limit of %d concurrent message searches reached; retry later", parley.Overloaded, limit)
	}
	l.callers[c]++
	l.running++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.running--
		l.callers[c]--
		if l.callers[c] == 0 {
			delete(l.callers, c)
		}
	}, nil
}

type searchID struct {
	who    parley.Identity
	search uint64
}

// join reports whether a part is the first of its search in this process. Only that one needs admission,
// or a search of many shards on one node would exceed the limit by itself.
func (l *limiter) join(p *sortedPart) (first bool, leave func()) {
	id := searchID{p.Query.By, p.At.Search}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parts[id]++
	return l.parts[id] == 1, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.parts[id]--
		if l.parts[id] == 0 {
			delete(l.parts, id)
		}
	}
}

// charge books a slice of work, and returns how long the search must rest. Searches take turns in
// the order of their charges. A search that has an idle store to itself does not rest.
func (l *limiter) charge(worked time.Duration, now time.Time, busy bool) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !busy && l.running <= 1 {
		return 0
	}
	if paid := now.Add(-worked); l.free.Before(paid) {
		l.free = paid
	}
	l.free = l.free.Add(worked * cpuShare / time.Duration(runtime.GOMAXPROCS(0)))
	return l.free.Sub(now)
}

// pace makes one search work in short slices, so that sends never wait long for a CPU.
type pace struct {
	limiter *limiter
	service *chat.Service
	began   time.Time     // the current slice
	work    int           // in it
	late    time.Duration // how long it had to wait for a CPU
}

func (l *limiter) pace(s *chat.Service) pace { return pace{limiter: l, service: s, began: time.Now()} }

func (p *pace) worked(ctx context.Context, work int) {
	p.work += work
	if p.work >= sliceWork {
		p.rest(ctx)
	}
}

// rest ends a slice.
func (p *pace) rest(ctx context.Context) {
	now := time.Now()
	busy := now.Sub(time.UnixMicro(p.service.Engine().Floor())) < busyFor
	count := max(p.work/sliceWork, 1) // one long message can be the work of many slices
	worked := min(now.Sub(p.began)+p.late, sliceMax*time.Duration(count))
	d := p.limiter.charge(worked, now, busy)
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	} else {
		runtime.Gosched()
	}
	p.began, p.work = time.Now(), 0
	p.late = max(p.began.Sub(now)-max(d, 0)-lateFree, 0)
}
