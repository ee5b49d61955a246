package engine

import (
	"runtime"
	"sync"

	"github.com/parleychat/parley/wal"
)

// A replica uses two kinds of buffer again.
//
// A large head's buffer belongs to the feeder until the cut, and then to the head. It is read like
// the buffer of a standalone store's log file: by the applier, by the flusher, and by readers that
// have a partition locked. Engine.retire waits for those and releases it, so whatever outlasts them
// needs a copy.
//
// An entry belongs to the Replica until Take returns it, and then to the consensus protocol. That
// may keep it, or return it with Recycle.

const (
	// headBufferMin is the first size of an idle replica's head.
	headBufferMin = 4 << 10

	// A head's buffer leaves the Go heap once it needs more than 1/headHeapPart of HeadSize.
	headHeapPart = 16
	// Elsewhere package offheap cannot give memory back, so heads stay with the collector.
	headsLeaveHeap = runtime.GOOS == "linux"
)

// grow makes room for n more bytes. Earlier groups keep the buffer that they have; see Engine.followBuffer.
// So only a buffer on the heap is ever replaced: the other kind has the full size, and memory where it is written.
func (f *feeder) grow(n int) {
	need, full := len(f.buffer)+n, f.at.HeadSize
	if need <= cap(f.buffer) {
		return
	}
	if size := max(2*need, 2*f.used, headBufferMin); size <= full/headHeapPart || !headsLeaveHeap {
		f.buffer = append(make([]byte, 0, min(size, full)), f.buffer...)
	} else {
		f.buffer = append(f.slabs.take(full)[:0:full], f.buffer...)
	}
}

// followBuffer gives the open head of a replica the buffer that has replaced its own. Its readers
// have a partition locked.
func (e *Engine) followBuffer(g wal.Group) {
	for _, p := range e.partitions {
		p.mu.Lock()
	}
	e.head.begin(g)
	for _, p := range e.partitions {
		p.mu.Unlock()
	}
}

// releaseBuffer returns the memory of a retired head of a replica to the system.
func (e *Engine) releaseBuffer(h *head) {
	if headsLeaveHeap && h.replica != nil && len(h.buffers[0]) == h.replica.HeadSize {
		e.slabs.releaseBare(h.buffers[0])
	}
}

// spareEntries holds the buffers of recycled entries, for all replicas of the process.
var spareEntries sync.Pool // of *[]byte

// newEntry returns an entry without commands. size is that of its first batch.
func newEntry(size int) []byte {
	var entry []byte
	if spare, ok := spareEntries.Get().(*[]byte); ok {
		entry = (*spare)[:0]
	} else {
		entry = make([]byte, 0, entryHeaderSize+size)
	}
	return append(entry, entryVersion, 0, 0, 0, 0)
}

// Recycle takes back an entry that Take has returned and that nothing refers to any more.
func (*Replica) Recycle(entry []byte) {
	clear(entry[:entryHeaderSize]) // Feed refuses it, should somebody have kept it
	if cap(entry) <= 2*entryTarget {
		spareEntries.Put(&entry)
	}
}
