// Package lastseen tracks which devices are connected, and logs when they were last seen.
package lastseen

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
)

// Tracker counts the sessions of each device, and logs the time at which the last one ends. It
// collects those updates for a second, so that a mass disconnect makes few batches.
type Tracker struct {
	// Dropped counts the updates lost at the limit. Such a device counts as last seen when
	// it connected.
	Dropped atomic.Uint64

	service *chat.Service
	limit   int // of pending

	flush, heartbeat *work.Task // nil before Start
	closed           sync.Once

	mu       sync.Mutex // guards below
	sessions map[device]int
	pending  []chat.Seen
	// When users left in this second and in the previous one, whose updates may not have
	// been applied yet.
	current, previous map[parley.UserID]time.Time
}

type device struct {
	user parley.UserID
	id   parley.DeviceID
}

// NewTracker returns a tracker that keeps at most limit pending updates.
func NewTracker(service *chat.Service, limit int) *Tracker {
	return &Tracker{
		service: service, limit: limit, sessions: make(map[device]int),
		current: make(map[parley.UserID]time.Time), previous: make(map[parley.UserID]time.Time),
	}
}

// Connect counts a session of a device.
func (t *Tracker) Connect(u parley.UserID, d parley.DeviceID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sessions[device{u, d}]++
	t.heartbeat.Wake()
}

// Disconnect counts the end of a session.
func (t *Tracker) Disconnect(u parley.UserID, d parley.DeviceID, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := device{u, d}
	t.sessions[k]--
	if t.sessions[k] > 0 {
		return
	}
	delete(t.sessions, k)
	t.add(chat.Seen{User: u, Device: d, At: now})
}

func (t *Tracker) add(s chat.Seen) {
	if len(t.pending) >= t.limit {
		t.Dropped.Add(1)
		return
	}
	t.pending = append(t.pending, s)
	t.flush.Wake()
	if s.At.After(t.current[s.User]) {
		t.current[s.User] = s.At
	}
}

// Connected reports whether a device has a session.
func (t *Tracker) Connected(u parley.UserID, d parley.DeviceID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sessions[device{u, d}] > 0
}

// LastSeen returns when an offline user was last connected, even if that is not logged yet.
func (t *Tracker) LastSeen(u parley.UserID) time.Time {
	at := t.service.LastSeen(u)
	if left := t.leftAt(u); left.After(at) {
		return left
	}
	return at
}

func (t *Tracker) leftAt(u parley.UserID) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at, ok := t.current[u]; ok {
		return at
	}
	return t.previous[u]
}

// take returns the pending updates, except for devices that have reconnected: the log has those
// online, and would take the old disconnect for the end of the new session.
func (t *Tracker) take() []chat.Seen {
	t.mu.Lock()
	defer t.mu.Unlock()
	gone := slices.DeleteFunc(t.pending, func(s chat.Seen) bool { return t.sessions[device{s.User, s.Device}] > 0 })
	t.pending = nil
	clear(t.previous)
	t.current, t.previous = t.previous, t.current
	return gone
}

// retry queues the updates that a full log or disk has rejected.
func (t *Tracker) retry(rejected []chat.Seen) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range rejected {
		t.add(s)
	}
}

// Len returns the number of pending updates.
func (t *Tracker) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.pending)
}

// heartbeatEvery is how often the process logs that it is alive, while a device is connected. After
// a crash, the users who were online count as last seen at the last heartbeat.
const heartbeatEvery = 30 * time.Second

// flushAfter is how long updates are collected.
const flushAfter = time.Second

// Start logs a heartbeat, and from then on updates and further heartbeats, until the pool closes.
func (t *Tracker) Start(pool *work.Pool) {
	t.service.Beat(time.Now())
	t.flush = pool.NewTask(flushAfter, func() time.Duration {
		t.retry(t.service.Seen(t.take()))
		t.mu.Lock()
		defer t.mu.Unlock()
		if len(t.previous) > 0 { // the next round forgets them
			return flushAfter
		}
		return work.Idle
	})
	t.heartbeat = pool.NewTask(heartbeatEvery, func() time.Duration {
		t.service.Beat(time.Now())
		t.mu.Lock()
		defer t.mu.Unlock()
		if len(t.sessions) > 0 {
			return heartbeatEvery
		}
		return work.Idle
	})
}

// Close logs the pending updates and a last heartbeat. Close the pool first.
func (t *Tracker) Close() {
	t.closed.Do(func() {
		t.service.Seen(t.take())
		t.service.Beat(time.Now())
	})
}
