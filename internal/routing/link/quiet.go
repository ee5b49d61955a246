package link

import (
	"sync"
	"time"
)

// A link on a mux.Stream is quiet: the stream's connection finds out whether the other process
// lives, so the link has no beats, no timer and no writing goroutine of its own.

// quietKeptMax is the largest buffer that an idle quiet link keeps.
const quietKeptMax = 16 << 10

// flushQuiet is flush. It starts a goroutine only for what the stream does not take at once.
func (o *outlet) flushQuiet() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.soon.Stop()
	if o.ended != nil || o.draining || len(o.queue) == 0 {
		return
	}
	o.bulk = o.bulk || len(o.queue) > quietKeptMax
	n := o.stream.TryWrite(o.queue)
	if n == len(o.queue) {
		o.queue = o.queue[:0]
		return
	}
	b := o.takeLocked(time.Now())
	o.busy, o.draining = len(b)-n, true
	o.writers.Go(func() { o.drain(b, n) })
}

// drain writes a buffer from an offset on, and then what has been queued meanwhile.
func (o *outlet) drain(b []byte, from int) {
	for ; b != nil; from = 0 {
		if err := o.write(b[from:]); err != nil {
			o.finish(err)
			return
		}
		o.mu.Lock()
		o.wroteLocked(b)
		b, o.draining = nil, len(o.queue) > 0
		if o.draining {
			b = o.takeLocked(time.Now())
		}
		o.bulk = true
		o.mu.Unlock()
		o.beatLater()
	}
}

// used lists the process's quiet outlets that have had a frame since their last beat. One timer
// serves them all, so frames that are in no hurry leave in one write for each node.
var used struct {
	sync.Mutex
	outlets []*outlet
}

// beatLater makes a quiet outlet beat within beatEvery.
func (o *outlet) beatLater() {
	if o.stream == nil || o.listed.Load() || o.listed.Swap(true) {
		return
	}
	used.Lock()
	defer used.Unlock()
	used.outlets = append(used.outlets, o)
	if len(used.outlets) == 1 {
		time.AfterFunc(beatEvery, beatUsed)
	}
}

// beatUsed sends the frames that nobody has flushed, and frees large buffers.
func beatUsed() {
	used.Lock()
	outlets := used.outlets
	used.outlets = nil
	used.Unlock()
	for _, o := range outlets {
		o.listed.Store(false)
		if o.onBeat != nil {
			o.onBeat()
		}
		o.flushQuiet()
		if o.shrink() {
			o.beatLater()
		}
	}
}

// shrink frees the large buffers, unless they were needed since the last beat. It reports whether they were.
func (o *outlet) shrink() (needed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	needed, o.bulk = o.bulk, false
	if needed {
		return true
	}
	o.spare = nil
	if len(o.queue) == 0 && cap(o.queue) > quietKeptMax {
		o.queue = nil
	}
	return false
}
