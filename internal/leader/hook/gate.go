// Package hook asks an operator's HTTP endpoint whether a send, an edit or other text may be stored.
// It checks the list of blocked words first, and works with only that list too.
//
// The sends and edits of one user in one conversation take turns, whichever session or request
// they come from. A turn lasts until its message is applied or refused, so the next one is
// checked against the state that the previous one left. Repeats, out-of-order sends and other
// refusals are answered from that state and are never appended: whatever reaches the log has
// been through the endpoint.
package hook

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media"
)

const (
	queueMax       = 2048 // turns that wait or run
	userQueueMax   = 128  // of one user
	userRunningMax = 8    // turns of one user that run, each in another conversation
	blockingMax    = 128  // turns of Do: half the requests that the REST API runs at once
	lightUser      = 4    // with this many turns, a user cannot use the last quarter of queueMax or blockingMax
)

// Files finds attachments.
type Files interface {
	Find(id parley.MediaID) (*media.Record, error)
}

// Gate queues sends and edits, and has an Endpoint check them. It is safe for concurrent use.
type Gate struct {
	// Fixed by NewGate and Start.
	endpoint *Endpoint
	service  *chat.Service
	screen   chat.Screen
	files    Files

	turns      sync.WaitGroup
	overloaded atomic.Uint64

	mu       sync.Mutex                // guards below, and Turn.running
	users    map[parley.UserID][]*Turn // in order of arrival
	queued   int
	blocking int
	draining bool
}

// Turn is the place of one send or edit in the queue.
type Turn struct {
	gate         *Gate
	who          parley.Identity
	conversation parley.ConversationID
	arrived      time.Time
	blocking     bool
	start        func() // must not wait
	running      bool
	flagged      bool // its message has a blocked word, and must be reported

	// matching is shared by the turns of a user, and held while the word list checks a text.
	matching *sync.Mutex
}

// NewGate returns a gate in front of an endpoint. Call Start before it is used.
func NewGate(e *Endpoint) *Gate {
	return &Gate{endpoint: e, users: make(map[parley.UserID][]*Turn)}
}

// Start gives the gate the store. Files is nil on a server without attachments.
func (g *Gate) Start(s *chat.Service, files Files) {
	g.service, g.screen, g.files = s, chat.NewScreen(s), files
}

// Go queues work and returns at once. Unless it returns an error, work runs in a goroutine when
// its turn has come. It must not return before its message is applied or refused.
func (g *Gate) Go(who parley.Identity, c parley.ConversationID, work func(*Turn)) error {
	t := &Turn{who: who, conversation: c}
	t.start = func() {
		go func() {
			defer g.leave(t)
			work(t)
		}()
	}
	return g.enter(t)
}

// Do is like Go, but waits for the turn and runs work in the caller's goroutine.
func (g *Gate) Do(ctx context.Context, who parley.Identity, c parley.ConversationID, work func(*Turn) error) error {
	ready := make(chan struct{})
	t := &Turn{who: who, conversation: c, blocking: true, start: func() { close(ready) }}
	if err := g.enter(t); err != nil {
		return err
	}
	defer g.leave(t)
	select {
	case <-ready:
		return work(t)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g *Gate) enter(t *Turn) error {
	t.gate, t.arrived = g, time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	own := g.users[t.who.User]
	room := func(all int) int {
		return fair.Limit{Max: all / 4 * 3, Reserve: all / 4, Little: lightUser}.For(len(own) + 1)
	}
	switch {
	case g.draining:
		return parley.Stopping
	case g.queued >= room(queueMax) || len(own) >= userQueueMax || (t.blocking && g.blocking >= room(blockingMax)):
		g.overloaded.Add(1)
		return fmt.Errorf("%w: too many messages are waiting for the moderation hook; retry later", parley.Overloaded)
	}
	if len(own) > 0 {
		t.matching = own[0].matching
	} else {
		t.matching = new(sync.Mutex)
	}
	g.turns.Add(1)
	g.queued++
	if t.blocking {
		g.blocking++
	}
	g.schedule(t.who.User, append(own, t))
	return nil
}

func (g *Gate) leave(t *Turn) {
	defer g.turns.Done()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queued--
	if t.blocking {
		g.blocking--
	}
	g.schedule(t.who.User, slices.DeleteFunc(g.users[t.who.User], func(o *Turn) bool { return o == t }))
}

// schedule stores a user's queue, and starts the oldest turn of each conversation in which none
// runs, up to userRunningMax. g.mu is held.
func (g *Gate) schedule(u parley.UserID, own []*Turn) {
	if len(own) == 0 {
		delete(g.users, u)
		return
	}
	g.users[u] = own
	busy := make([]parley.ConversationID, 0, userRunningMax)
	for _, t := range own {
		if t.running {
			busy = append(busy, t.conversation)
		}
	}
	for _, t := range own {
		if len(busy) == userRunningMax {
			return
		}
		if !slices.Contains(busy, t.conversation) {
			busy, t.running = append(busy, t.conversation), true
			t.start()
		}
	}
}

// Drain refuses new turns with parley.Stopping, and waits for the queued ones.
func (g *Gate) Drain() {
	g.mu.Lock()
	g.draining = true
	g.mu.Unlock()
	g.turns.Wait()
}

// Stats counts sends and edits. Repeats and invalid ones are in none of the counters.
type Stats struct {
	Allowed    uint64 // by the endpoint
	Rejected   uint64 // by the endpoint or the word list
	Failed     uint64 // calls without a valid response in time, whether they failed open or closed
	Overloaded uint64 // refused at a limit, after waiting too long, or for status 429
	Failing    bool   // the last call had no valid response

	InFlight, InFlightMax int // calls to the endpoint
	Queue, QueueMax       int // waiting, being checked or being stored
}

// Stats returns the counts so far. They are zero for a nil gate.
func (g *Gate) Stats() Stats {
	if g == nil {
		return Stats{}
	}
	e := g.endpoint
	g.mu.Lock()
	defer g.mu.Unlock()
	return Stats{
		Allowed: e.allowed.Load(), Rejected: e.rejected.Load(), Failed: e.failed.Load(), Overloaded: e.overloaded.Load() + g.overloaded.Load(),
		InFlight: len(e.calls), InFlightMax: cap(e.calls), Queue: g.queued, QueueMax: queueMax, Failing: e.failing.Load(),
	}
}
