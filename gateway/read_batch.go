package gateway

import (
	"time"
	"unsafe"

	"github.com/parleychat/parley/internal/base/prefetch"
)

// readBatch holds bytes that the poller has read from sockets and not handled yet. Handling many
// reads in a row keeps the code in the CPU cache, and lets them share a log write. It belongs to the poller.
type readBatch struct {
	reads  []socketData
	used   int // of buffer
	buffer [batchBytesMax + readBufferSize]byte
}

type socketData struct {
	conn  *nbioConn
	data  []byte
	began time.Duration
}

const (
	batchReadsMax = 128
	batchBytesMax = 32 << 10
)

// next returns the memory for the next read.
func (b *readBatch) next() []byte { return b.buffer[b.used:][:readBufferSize] }

// add keeps the first n bytes of next. It reports whether there is space for another read.
func (b *readBatch) add(c *nbioConn, n int, began time.Duration) bool {
	b.reads = append(b.reads, socketData{c, b.next()[:n:n], began})
	b.used += n
	return len(b.reads) < batchReadsMax && b.used < batchBytesMax
}

// handle passes the reads to their sessions, in order.
func (b *readBatch) handle() {
	for i := range b.reads {
		prefetch.Line(prefetch.Address(b.reads[i].conn))
	}
	for i := range b.reads {
		c := b.reads[i].conn.session
		prefetch.Lines(prefetch.Address(c))
		prefetch.Line(prefetch.Field(c, unsafe.Offsetof(c.id)))
	}
	for i := range b.reads {
		prefetch.Line(prefetch.Address(b.reads[i].conn.session.user))
	}
	for i := range b.reads {
		b.reads[i].handle()
	}
	clear(b.reads)
	b.reads, b.used = b.reads[:0], 0
}

func (d *socketData) handle() {
	c := d.conn.session
	defer c.guard()
	c.lane.passages.reading = d.began
	d.conn.received(d.data)
}
