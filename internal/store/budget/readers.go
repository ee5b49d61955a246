package budget

import (
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

const (
	// ReadDepth is how many rows a reader reads at once.
	ReadDepth = 128
	// ReadWidth is how many goroutines share those reads where there is no io_uring.
	ReadWidth = 8

	readersMax = 32
	readerIdle = time.Second // after which a reader ends
)

// Readers load rows for all stores. Each has a thread, an io_uring and its buffers, so they are
// started on demand and end when they are idle.
type Readers struct {
	fs    vfs.FS
	probe sync.Once
	ring  bool

	mu      sync.Mutex // guards below
	queue   []func(*segment.Finder)
	idle    []chan func(*segment.Finder) // the most recent last
	running int
}

// HasRing reports whether readers use io_uring.
func (r *Readers) HasRing() bool {
	r.probe.Do(func() {
		f := segment.NewFinder(r.fs, 1, ReadWidth)
		defer f.Close()
		r.ring = f.HasRing()
	})
	return r.ring
}

// Go has a reader run a job. It does not wait. Each store limits its own jobs.
func (r *Readers) Go(job func(*segment.Finder)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch last := len(r.idle) - 1; {
	case last >= 0:
		r.idle[last] <- job
		r.idle = r.idle[:last]
	case r.running < readersMax:
		r.running++
		go r.run(job)
	default:
		r.queue = append(r.queue, job)
	}
}

func (r *Readers) run(job func(*segment.Finder)) {
	f := segment.NewFinder(r.fs, ReadDepth, ReadWidth)
	defer f.Close()
	own, timer := make(chan func(*segment.Finder), 1), time.NewTimer(readerIdle)
	defer timer.Stop()
	for ; job != nil; job = r.next(own, timer) {
		job(f)
	}
}

// next returns nil if the reader is to end.
func (r *Readers) next(own chan func(*segment.Finder), timer *time.Timer) (job func(*segment.Finder)) {
	r.mu.Lock()
	if len(r.queue) > 0 {
		defer r.mu.Unlock()
		job, r.queue[0], r.queue = r.queue[0], nil, r.queue[1:]
		return job
	}
	r.idle = append(r.idle, own)
	r.mu.Unlock()
	timer.Reset(readerIdle)
	select {
	case job = <-own:
		return job
	case <-timer.C:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.idle, own)
	if i < 0 {
		return <-own
	}
	r.idle, r.running = slices.Delete(r.idle, i, i+1), r.running-1
	return nil
}
