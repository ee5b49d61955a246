package directio

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Queue reads many places of many files at the same time. Where the kernel lets us
// have an io_uring, one call does them all; elsewhere some goroutines share them. A
// Queue is used by the goroutine that made it.
type Queue struct {
	reads  []read
	memory []byte // Align bytes for each of depth reads
	used   int    // of memory
	width  int
	ring   *ring // nil: there is none
	pinned runtime.Pinner
}

// read is a place that was asked for.
type read struct {
	file *Reader
	off  int64
	size int
	at   int // in memory; below zero where there was no room
	done bool
	err  error
}

// NewQueue has memory for so many reads of Align bytes at once. Where there is no
// io_uring, width goroutines read. With a width of 1 there is none, and nobody reads but
// the caller, in the order in which he asked. Else he keeps his thread until Close, for
// the kernel wakes no other than the one that asked.
func NewQueue(fs vfs.FS, depth, width int) *Queue {
	q := &Queue{memory: Buffer(depth * Align), width: width}
	if fs != vfs.Default || width == 1 {
		return q
	}
	runtime.LockOSThread()
	if q.ring = newRing(depth); q.ring == nil {
		runtime.UnlockOSThread()
		return q
	}
	q.pinned.Pin(&q.memory[0]) // the kernel writes there while no pointer is passed
	return q
}

// HasRing reports whether there is an io_uring.
func (q *Queue) HasRing() bool { return q.ring != nil }

// Close gives the io_uring back. Without one the queue still reads.
func (q *Queue) Close() {
	if q.ring == nil {
		return
	}
	q.ring.close()
	q.ring = nil
	q.pinned.Unpin()
	runtime.UnlockOSThread()
}

// Add asks for n bytes of a file from an offset on; only multiples of Align are read
// by the io_uring. The file must stay open until Run has returned. What there is no
// memory for is read later than the others, one by one.
func (q *Queue) Add(r *Reader, off int64, n int) {
	at := -1
	if room := (n + Align - 1) &^ (Align - 1); room <= len(q.memory)-q.used {
		at = q.used
		q.used += room
	}
	q.reads = append(q.reads, read{file: r, off: off, size: n, at: at})
}

// Run reads what was added since the last, and calls f with each, in order: with its
// bytes, which are valid until f returns, or the error of Reader.ReadAt.
func (q *Queue) Run(f func(i int, b []byte, err error)) {
	if q.ring != nil {
		q.ring.read(q.memory, q.reads)
	}
	q.readRest()
	for i := range q.reads {
		r := &q.reads[i]
		if r.at >= 0 {
			f(i, q.memory[r.at:r.at+r.size], r.err)
			continue
		}
		b := Buffer(r.size)
		f(i, b, r.file.ReadAt(b, r.off))
	}
	clear(q.reads)
	q.reads, q.used = q.reads[:0], 0
}

// readRest does, by goroutines, what has room in memory and did not come by the ring.
func (q *Queue) readRest() {
	left := 0
	for i := range q.reads {
		if r := &q.reads[i]; r.at >= 0 && !r.done {
			left++
		}
	}
	if left == 0 {
		return
	}
	var next atomic.Int64
	work := func() {
		for i := next.Add(1) - 1; i < int64(len(q.reads)); i = next.Add(1) - 1 {
			if r := &q.reads[i]; r.at >= 0 && !r.done {
				r.err = r.file.ReadAt(q.memory[r.at:r.at+r.size], r.off)
			}
		}
	}
	var others sync.WaitGroup
	for range min(left, q.width) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}
