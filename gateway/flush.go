package gateway

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/wire"
)

// flusher holds the sessions that have something to say, each once, however much is
// added to its outbox.
//
// The poller writes them. Whoever ends a batch asks it to, and goes on with the next:
// the poller comes to it when it has read what else was there, and all that has
// gathered by then leaves together. A goroutine of its own that wrote meanwhile took
// a sixth more of the processor: the two woke each other, and a socket that is read
// on one core and written on another moves between their caches.
type flusher struct {
	wake  atomic.Pointer[func()] // has the poller call flush; nil before there is one
	asked atomic.Bool            // it will
	due   atomic.Int64           // when it was asked to, as timing.Now has it

	pending atomic.Bool // sessions were added since the last take; written under mu

	// Owned by the poller.
	list                []*session
	listDue, crowdedDue time.Duration // since when those in the list are due, and those of a crowd there
	slice               int           // where the crowd's slice starts in the list
	bytes               int           // written since that start

	mu     sync.Mutex // guards below
	dirty  []*session
	crowd  []*session    // that got a push which many did, and may wait a little
	first  time.Duration // when the first of them did
	wrote  time.Time     // when the crowd was written last
	waiter *time.Timer   // has it written again; nil while that is not due

	pass []*session // the crowd that is being written, a slice at a time
	next int        // in pass

	backoff crowdBackoff
}

// start says how to wake the poller, and has it write what there is already.
func (f *flusher) start(wake func()) {
	f.due.Store(int64(timing.Now()))
	f.wake.Store(&wake)
	wake()
}

// add puts a session in the list. Its lock is held.
func (f *flusher) add(c *session) {
	f.mu.Lock()
	if len(f.dirty) == 0 {
		f.pending.Store(true)
	}
	f.dirty = append(f.dirty, c)
	f.mu.Unlock()
}

// addCrowd puts a session in the list of those that may wait. Its lock is held.
func (f *flusher) addCrowd(c *session) {
	f.mu.Lock()
	if len(f.crowd) == 0 {
		f.first = timing.Now()
		f.pending.Store(true)
	}
	f.crowd = append(f.crowd, c)
	f.mu.Unlock()
}

// take makes what has gathered the list, and uses the memory of the last one again.
// It reports whether sessions are left that could be written now.
func (f *flusher) take() (more bool) {
	clear(f.list)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending.Store(false)
	f.list, f.dirty = f.dirty, f.list[:0]
	if f.next == len(f.pass) {
		f.startPassLocked()
	}
	f.slice = len(f.list)
	slice := f.pass[f.next:min(f.next+crowdSlice, len(f.pass))]
	f.list, f.next = append(f.list, slice...), f.next+len(slice)
	clear(slice)
	return f.next < len(f.pass) || (len(f.crowd) > 0 && f.waiter == nil)
}

// putBack returns the end of a slice to the pass.
func (f *flusher) putBack(rest []*session) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next -= len(rest)
	copy(f.pass[f.next:], rest)
}

// startPassLocked begins to write the crowd, or sets the timer for that.
func (f *flusher) startPassLocked() {
	if len(f.crowd) == 0 || f.waiter != nil {
		return
	}
	now := time.Now()
	if rest := crowdEvery - now.Sub(f.wrote); rest > 0 && f.backoff.skips == 0 {
		f.backoff.waited = true
		f.waiter = time.AfterFunc(rest, f.endWait)
		return
	}
	f.backoff.wrote()
	f.wrote, f.crowdedDue = now, f.first
	f.pass, f.next, f.crowd = f.crowd, 0, f.pass[:0]
}

// endWait has the crowd written, now or with what is written next.
func (f *flusher) endWait() {
	f.mu.Lock()
	f.waiter, f.wrote = nil, time.Time{}
	f.mu.Unlock()
	f.ask()
}

// flush writes what has gathered. What comes meanwhile waits until it is asked
// again, so that the poller reads in between.
func (f *flusher) flush() {
	f.listDue = time.Duration(f.due.Load())
	f.asked.Store(false)
	more := f.take()
	if len(f.list) > 0 {
		yield.Busy()
	}
	now := timing.Now()
	for i, c := range f.list {
		if i <= f.slice {
			f.bytes = 0
		} else if f.bytes > crowdSliceBytes {
			f.putBack(f.list[i:])
			more = true
			break
		}
		if i%prefetchWrites == 0 {
			expectWrites(f.list[i:min(i+prefetchWrites, len(f.list))])
		}
		now = c.flush(now)
	}
	if more {
		f.ask()
	}
}

// lateFlush is how long a flush waits for the poller's wakeup, which comes after all readable sockets. Under overload that can take
// seconds. Flushing earlier than this would make the writes of a busy server small.
const lateFlush = 250 * time.Millisecond

// flushIfLate is called by the poller between reads.
func (f *flusher) flushIfLate(now time.Duration) {
	if f.asked.Load() && now-time.Duration(f.due.Load()) > lateFlush {
		f.flush()
	}
}

// waits reports whether somebody has something to say.
func (f *flusher) waits() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.dirty)+len(f.crowd) > 0 || f.next < len(f.pass)
}

// Flush ends a batch of replies and pushes: what has gathered is written now.
// Without it, it is written within a quarter of a second.
func (s *Server) Flush() {
	for _, l := range s.lanes {
		if l.flusher.pending.Load() {
			l.flusher.ask()
		}
	}
}

// ask has the poller flush.
func (f *flusher) ask() {
	if f.asked.Load() || f.asked.Swap(true) {
		return
	}
	f.due.Store(int64(timing.Now()))
	if wake := f.wake.Load(); wake != nil {
		(*wake)()
	}
}

// markLocked puts the session in the flusher's list, once.
func (c *session) markLocked() {
	if !c.dirty {
		c.dirty = true
		c.lane.flusher.add(c)
	}
}

// flush writes what has gathered, in one write. While the transport still holds
// some of the last write, it is left to the end of that. It takes and returns the time.
func (c *session) flush(began time.Duration) (now time.Duration) {
	now = began
	defer c.guard()
	c.server.evictIfShort()
	w, ok := c.startWrite()
	if !ok {
		return now
	}
	c.lane.flusher.bytes += w.payload
	w = c.compress(w)
	c.conn.write(w.bytes())
	c.lane.wrote(w.frames, len(w.bytes()))
	now = c.lane.passages.wrote(c, w.frames, w.due, began)
	c.probeIfDue(len(w.bytes()))
	c.endWrite(w)
	return now
}

// startWrite empties the outbox, if it may be written now.
func (c *session) startWrite() (sealed, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	due, urgent := c.dueLocked(), c.dirty
	c.dirty, c.crowd, c.due = false, false, 0
	switch {
	case c.conn == nil || c.state == gone || c.finished:
		return sealed{}, false
	case c.backlog > 0:
		if c.waiting = true; !c.outbox.empty() {
			c.due = due
		}
		return sealed{}, false
	case c.outbox.shared != nil && !c.startSharedLocked(urgent):
		return sealed{}, false
	}
	c.rideLocked()
	sayClose := c.state == closing && !c.closeSent
	if c.outbox.empty() && !sayClose {
		c.finishLocked()
		return sealed{}, false
	}
	w := c.outbox.seal(c.server, c.protocol)
	w.due = due
	if sayClose {
		c.closeLocked(w)
	}
	c.turn++
	c.backlog, c.wroteAt = len(w.bytes()), c.server.heart.shortNow()
	return w, true
}

// dueLocked is since when the session could have been written.
func (c *session) dueLocked() time.Duration {
	f := &c.lane.flusher
	switch {
	case c.due > 0:
		return c.due
	case c.crowd && !c.dirty:
		return f.crowdedDue
	}
	return f.listDue
}

// rideLocked adds the check that would be due soon, where a write is on its way
// anyhow.
func (c *session) rideLocked() {
	if c.state == living && c.pushes != c.told && !c.outbox.empty() && c.server.heart.soon(c) {
		c.checkLocked()
	}
}

// closeLocked appends the close frame to the last write.
func (c *session) closeLocked(w sealed) {
	before := len(w.buffer.B)
	var room [125]byte
	w.control(wire.OpClose, wire.AppendClose(room[:0], c.closeCode, c.closeReason))
	c.server.counters.outboxBytes.Add(int64(len(w.buffer.B) - before))
	c.closeSent = true
}

// finishLocked tells the transport that everything was said. The connection ends when
// the client has closed it too, as RFC 6455, section 7.1.1, has it: to close at once
// what a client still writes to is a reset, which may overtake the close frame.
func (c *session) finishLocked() {
	if c.state != closing {
		return
	}
	c.finished = true
	c.conn.shutdown()
}

// endWrite looks what is to follow the write.
func (c *session) endWrite(w sealed) {
	outboxes.Put(w.buffer)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == closing {
		c.markLocked() // to finish
		c.lane.flusher.ask()
	}
	if c.backlog > 0 {
		c.kept = int32(c.backlog) //nolint:gosec // the size of a write
		c.server.heart.watch(c, c.turn)
	}
	c.watchUnreadLocked()
}

// written is the transport's word that the kernel has taken n bytes.
func (c *session) written(n int) {
	c.mu.Lock()
	c.takenLocked(n)
	wake := c.backlog == 0 && c.waiting
	if wake {
		c.waiting = false
		c.markInTurnLocked()
	}
	c.mu.Unlock()
	if wake {
		c.lane.flusher.ask()
	}
}

// stuck reports whether a write is still not read.
func (c *session) stuck(turn int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state == living && c.backlog > 0 && c.turn == turn
}
