package link

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/shard/mux"
)

// Each side beats so often, and takes a silent other one for dead after a while.
const (
	beatEvery   = 250 * time.Millisecond
	silentAfter = 5 * time.Second
)

// keptMax is the largest buffer that is used again.
const keptMax = 1 << 20

// outlet is the writing half of a link: frames gather in one buffer while the
// other is written.
//
// Whoever ends a batch writes it himself if there is little, and the last write was
// some time ago: to wake a goroutine for it costs more than the write. What the
// socket does not take at once, and everything on a busy link, is left to run.
type outlet struct {
	conn net.Conn
	raw  syscall.RawConn       // nil where the connection has none
	try  func(fd uintptr) bool // writes direct once
	wake chan struct{}         // holds one
	done chan struct{}         // closed when the link has ended

	writers sync.WaitGroup

	// For a quiet link.
	stream *mux.Stream
	onBeat func()      // may be nil
	listed atomic.Bool // it is in used

	mu    sync.Mutex // guards below; between begin and end, the caller's
	queue []byte
	start int   // of the frame that is being added
	ended error // nothing is taken any more
	busy  int   // bytes being written
	spare []byte
	rest  []byte    // what a socket did not take of busy
	wrote time.Time // when a write began last

	draining bool          // a quiet link's drain runs
	bulk     bool          // it has needed large buffers since its last beat
	soon     oneshot.Timer // see flushSoon

	// Owned by who writes directly.
	direct []byte
	took   int // bytes of it that the socket took
}

func newOutlet(conn net.Conn) *outlet {
	o := &outlet{conn: conn, wake: make(chan struct{}, 1), done: make(chan struct{})}
	o.stream, _ = conn.(*mux.Stream)
	o.soon = oneshot.New(o.flush)
	if c, ok := conn.(syscall.Conn); ok {
		o.raw, _ = c.SyscallConn() // an error is that of a connection that is closed
	}
	o.try = func(fd uintptr) bool {
		o.took, _ = syscall.Write(int(fd), o.direct) // run meets an error again
		return true
	}
	return o
}

// always is the limit of frames that are never refused while the link lasts:
// there is at most one of them for each thing that the other side knows.
const always = 1 << 40

// begin gives the buffer to append the fields of a frame to, for end. It is
// false, and there is no end, where the outlet has ended, or more than limit
// waits.
func (o *outlet) begin(k kind, limit int) ([]byte, bool) {
	o.mu.Lock()
	if o.ended != nil || len(o.queue)+o.busy > limit {
		o.mu.Unlock()
		return nil, false
	}
	o.start = len(o.queue)
	return beginFrame(o.queue, k), true
}

func (o *outlet) end(b []byte) {
	o.queue = endFrame(b, o.start)
	o.mu.Unlock()
	o.beatLater()
}

// A batch is written by whoever ends it if it is not longer, and the last write
// began as long ago.
const (
	directMax   = 16 << 10
	directAfter = 100 * time.Microsecond
)

// flush has the frames leave now. Without it they leave with the next beat.
func (o *outlet) flush() {
	if o.stream != nil {
		o.flushQuiet()
	} else if !o.writeDirect() {
		select {
		case o.wake <- struct{}{}:
		default:
		}
	}
}

// writeDirect writes what little waits, without waiting for the socket. It is false
// where something is left for run.
func (o *outlet) writeDirect() (done bool) {
	o.mu.Lock()
	if o.ended != nil || len(o.queue) == 0 {
		o.mu.Unlock()
		return true
	}
	now := time.Now()
	if o.raw == nil || o.busy > 0 || len(o.queue) > directMax || now.Sub(o.wrote) < directAfter {
		o.mu.Unlock()
		return false
	}
	o.direct, o.took = o.takeLocked(now), 0
	o.mu.Unlock()
	_ = o.raw.Write(o.try)
	return o.wroteDirect()
}

// wroteDirect leaves to run what the socket did not take. It is true if nothing is
// left, also of what has come meanwhile.
func (o *outlet) wroteDirect() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	b, n := o.direct, max(o.took, 0)
	o.direct = nil
	if n < len(b) {
		o.rest = b[n:]
		o.busy = len(o.rest)
		return false
	}
	o.wroteLocked(b)
	return len(o.queue) == 0
}

// waiting is how many bytes have not left.
func (o *outlet) waiting() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.queue) + o.busy
}

// finish takes no more frames, and ends both halves of the link. The first
// reason is the one that counts.
func (o *outlet) finish(err error) {
	if o.stop(err) {
		o.disconnect()
	}
}

// stop makes the outlet refuse further frames. The one caller that gets true must
// call disconnect.
func (o *outlet) stop(err error) (first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if first = o.ended == nil; first {
		o.ended = err
	}
	return first
}

func (o *outlet) disconnect() {
	close(o.done)
	_ = o.conn.Close()
}

// reason is why the outlet has ended, nil while it has not.
func (o *outlet) reason() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ended
}

// open starts the goroutine of a link that is not quiet. Wait for o.writers after finish.
func (o *outlet) open() {
	if o.stream == nil {
		o.writers.Go(o.run)
	}
}

// run writes what is left to it until the link ends.
func (o *outlet) run() {
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	for {
		select {
		case <-o.done:
			return
		case <-o.wake:
		case <-beat.C:
			if b, ok := o.begin(kindBeat, 0); ok {
				o.end(b)
			}
		}
		if err := o.writeAll(); err != nil {
			o.finish(err)
			return
		}
	}
}

// writeAll writes until nothing waits.
func (o *outlet) writeAll() error {
	for {
		b := o.take()
		if len(b) == 0 {
			return nil
		}
		if err := o.write(b); err != nil {
			return err
		}
		o.mu.Lock()
		o.wroteLocked(b)
		o.mu.Unlock()
	}
}

// partMax is how much has to leave within silentAfter: who reads slowly is not silent.
const partMax = 64 << 10

func (o *outlet) write(b []byte) error {
	for len(b) > 0 {
		if err := o.conn.SetWriteDeadline(time.Now().Add(silentAfter)); err != nil {
			return err
		}
		n, err := o.conn.Write(b[:min(len(b), partMax)])
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return o.conn.SetWriteDeadline(time.Time{}) // for who writes directly
}

// take is what run is to write: the rest of a direct write first. It is nothing while
// one is under way, which sees afterwards what there is.
func (o *outlet) take() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.rest != nil {
		b := o.rest
		o.rest = nil
		return b
	}
	if o.busy > 0 || len(o.queue) == 0 {
		return nil
	}
	return o.takeLocked(time.Now())
}

// takeLocked exchanges the buffers.
func (o *outlet) takeLocked(now time.Time) []byte {
	b := o.queue
	o.queue, o.spare, o.busy, o.wrote = o.spare, nil, len(b), now
	return b
}

// wroteLocked takes a buffer back.
func (o *outlet) wroteLocked(b []byte) {
	o.busy = 0
	if cap(b) <= keptMax {
		o.spare = b[:0]
	}
}
