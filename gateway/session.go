package gateway

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/bytebufferpool"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/wire"
)

// session is one authenticated device on one socket.
//
// It is known to the registry before it has its connection, so that no push is
// lost between the two; what comes meanwhile waits in the outbox.
type session struct {
	// Fixed when it is admitted.
	device   parley.DeviceID // zero where the client named none
	token    [16]byte        // its ID
	user     *person
	expires  time.Time     // zero is never
	admitted time.Duration // as timing.Now has it
	reader   *string       // the user's subject if the token is for reading only

	// Owned by the poller.
	frames   wire.Reassembler
	partial  *bytebufferpool.ByteBuffer // a frame that has not come whole
	record   *bytebufferpool.ByteBuffer // likewise a TLS record
	held     int                        // bytes of those, and of a message in fragments
	now      time.Duration              // of this read, since the server began
	meters   meters
	excess   time.Duration // what was refused over time beyond what went through
	inflated int32         // bytes by which compressed messages exceeded their ratio
	unprobed int32         // bytes written since the kernel was asked what it holds
	answered bool          // something was put in the outbox that no backend flushes

	// Owned by the heartbeat.
	warned    bool // that the token expires
	expirySet bool // the wheel has an event for the token

	unanswered atomic.Int32  // requests
	stream     atomic.Uint64 // of the last send
	heard      atomic.Int64  // tick of the last byte
	halfSince  atomic.Int64  // tick since which a message is coming, 0 if none is
	ending     atomic.Bool   // nothing is read any more

	// What a push looks at stands together, from here to the outbox, in few lines of the
	// processor's cache: each goes to another session. These are fixed when it is admitted.
	who      parley.Identity
	protocol wire.Subprotocol
	deflate  deflateWindow
	id       wire.SessionID
	server   *Server
	lane     *lane
	self     [1]*session // the sessions of a user who has no other

	mu       sync.Mutex // guards below
	state    state
	dirty    bool // in the flusher's list
	crowd    bool // in that of those that may wait
	waiting  bool // a flush came while the backlog was not empty
	checkSet bool // the wheel has an event for checkAt
	deferred bool // the wheel has an eventDeferred
	probeSet bool // the wheel has an eventProbe
	crowdAt  crowdStamp
	pushes   uint64 // sent or dropped
	told     uint64 // pushes in the last check
	backlog  int    // bytes that the transport holds
	outbox   outbox

	conn       transport // nil until open
	checkAt    int64     // tick of the next check, if pushes is not told
	wroteAt    int32     // tick of the last write
	progressAt int32     // tick in which the client last took some unread bytes, or fell behind
	turn       int64     // counts writes, so that a slow one is known again

	due time.Duration // since when it waits for the backlog, as timing.Now has it

	closeReason string
	closeCode   wire.CloseCode
	closeSent   bool
	finished    bool // the transport was told that this is all

	sharedUnsent int32 // bytes of shared pushes in the write that the transport holds
	kept         int32 // bytes that the transport has copied of the last write, until it has written them all
	unsent       int32 // bytes that the kernel could not send yet, at the last probe
}

// state is where a session is in its life.
type state uint8

const (
	living  state = iota
	closing       // a close frame was or will be sent; then the connection ends
	gone          // the connection has ended
)

// youngerThan compares by the serial numbers in the ids, which begin anew after
// 2^32.
func (c *session) youngerThan(other *session) bool {
	return int32(uint32(c.id>>32)-uint32(other.id>>32)) > 0
}

// open gives an admitted session its connection. The poller calls it.
func (c *session) open(t transport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = t
	if c.state == closing {
		c.server.heart.linger(c) // the last time may have passed without a connection
	}
	c.server.heart.start(c)
	c.markLocked()
}

// end closes the session in good order: what waits in the outbox leaves, then a
// close frame. The first reason is the one that counts.
func (c *session) end(code wire.CloseCode, reason string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endLocked(code, reason)
}

func (c *session) endLocked(code wire.CloseCode, reason string) bool {
	if c.state != living {
		return false
	}
	c.state, c.closeCode, c.closeReason = closing, code, reason
	c.ending.Store(true)
	if code == wire.CloseSlow {
		c.outbox.release(c.server) // it did not even read what it had
	}
	c.leave()
	c.server.heart.linger(c)
	c.markLocked()
	return true
}

// leave takes the session from among those of its user.
func (c *session) leave() {
	if h := c.server.heart; c.server.registry.leave(c) {
		h.after(h.forget, event{session: c, kind: eventForget})
	}
}

// endSlow ends a session that does not read.
func (c *session) endSlow(counter *atomic.Uint64, reason string) {
	if c.end(wire.CloseSlow, reason) {
		counter.Add(1)
	}
}

// ended is the transport's last call: the connection is no more. It is also the
// end of a session that never had one.
func (c *session) ended() {
	c.mu.Lock()
	if c.state == gone {
		c.mu.Unlock()
		return
	}
	c.state = gone
	c.ending.Store(true)
	c.outbox.release(c.server)
	c.releaseUnreadLocked()
	c.mu.Unlock()
	c.releasePartial()
	c.leave()
	c.server.registry.remove(c)
	c.server.counters.ended.Add(1)
	c.server.backend.Ended(c.id, c.who, c.device)
}

// idle reports whether everything that was asked for has been answered, and the
// answers have left.
func (c *session) idle() bool {
	if c.unanswered.Load() > 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state != living || c.conn != nil && c.outbox.empty() && c.backlog == 0
}

// guard keeps a panic in the handling of one connection from ending all: this
// one is closed. A violated invariant ends the process, as it does elsewhere.
func (c *session) guard() {
	switch v := recover().(type) {
	case nil:
	case invariant.Violation:
		panic(v)
	default:
		c.server.panicked(v)
		c.ending.Store(true) // or the bytes at hand were taken again with the next
		c.hangUp()
	}
}

// hangUp ends the connection of a session whose time to go in good order is
// over.
func (c *session) hangUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil && c.state != gone {
		c.conn.close()
	}
}
