package link

import (
	"sync"
	"time"
)

// A link on a mux.Stream is quiet: the stream's connection finds out whether the other process
// lives, so the link has no beats, no timer and no writing goroutine of its own.

// quietKeptMax is the largest buffer that a quiet link keeps.
const quietKeptMax = 16 << 10

// flushQuiet is flush. It starts a goroutine only for what the stream does not take at once.
func (o *outlet) flushQuiet() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.soon.Stop()
	if o.ended != nil || o.draining || len(o.queue) == 0 {
		return
	}
	n := o.stream.TryWrite(o.queue)
	if n == len(o.queue) {
		o.queue = o.queue[:0]
		return
	}
	o.rest = o.takeLocked(time.Now())[n:]
	o.busy, o.draining = len(o.rest), true
	o.writers.Go(o.drain)
}

func (o *outlet) drain() {
	for more := true; more; {
		if err := o.writeAll(); err != nil {
			o.finish(err)
			return
		}
		o.mu.Lock()
		more = len(o.queue) > 0
		o.draining, o.spare = more, nil
		o.mu.Unlock()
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
		o.mu.Lock()
		if len(o.queue) == 0 && cap(o.queue) > quietKeptMax {
			o.queue = nil
		}
		o.mu.Unlock()
	}
}
