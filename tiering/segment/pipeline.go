package segment

import (
	"encoding/binary"
	"slices"
	"sync"
)

// pendingBlock is a full message block that is not in the file yet. Compressed blocks can be
// encoded concurrently. The writer's goroutine alone writes them, in order, so the file is the same.
type pendingBlock struct {
	first   Run // its key in the block index
	bytes   []byte
	columns int // the offset of the columns in bytes
	apart   []byte
	count   uint32
	codec   byte

	pack     *packer // nil without compression
	encoding sync.WaitGroup
}

// fill copies the contents of c.
func (p *pendingBlock) fill(c *columns) {
	b := append(p.bytes[:0], make([]byte, blockHeaderSize+payloadHeaderSize)...)
	b = append(b, c.directory...)
	p.columns, p.count = len(b), c.count
	p.bytes = c.appendColumns(b)
	p.apart, c.apart = c.apart, p.apart
	h := p.bytes[blockHeaderSize:]
	binary.LittleEndian.PutUint32(h, uint32(len(c.directory)))
	binary.LittleEndian.PutUint32(h[8:], uint32(len(p.bytes)-p.columns))
	binary.LittleEndian.PutUint32(h[12:], c.pieces)
}

// encode completes the payload.
func (p *pendingBlock) encode() {
	b, at := p.bytes, p.columns
	p.codec = codecRaw
	if p.pack != nil {
		packed, ok := p.pack.pack(b, b[at:])
		if ok {
			b, p.codec = slices.Delete(packed, at, len(b)), codecZstd
		} else {
			b = packed[:len(b)]
		}
	}
	binary.LittleEndian.PutUint32(b[blockHeaderSize+4:], uint32(len(b)-at))
	p.bytes = append(b, p.apart...)
}

const concurrencyMax = 16

// setConcurrency must be called before the first message is added.
func (w *Writer) setConcurrency(n int) {
	for w.compress && len(w.pending) < min(n, concurrencyMax) {
		w.pending = append(w.pending, pendingBlock{pack: newPacker()})
	}
}

// flush ends the message block that is being filled. It leaves at least one pending block free.
func (w *Writer) flush() error {
	c := &w.columns
	c.end()
	if c.count == 0 {
		return nil
	}
	p := &w.pending[(w.oldest+w.queued)%len(w.pending)]
	p.first = w.first
	p.fill(c)
	c.reset()
	w.info.Raw += uint64(len(p.bytes) + len(p.apart))
	w.queued++
	if len(w.pending) == 1 {
		p.encode()
	} else {
		p.encoding.Go(p.encode)
	}
	return w.drain(len(w.pending) - 1)
}

// drain writes pending blocks until at most keep are left.
func (w *Writer) drain(keep int) error {
	for w.queued > keep {
		p := &w.pending[w.oldest]
		w.oldest, w.queued = (w.oldest+1)%len(w.pending), w.queued-1
		p.encoding.Wait()
		if err := w.writeBlock(p.first, p.bytes, p.codec, p.count); err != nil {
			return err
		}
	}
	return nil
}

// flushAll writes every message that was added.
func (w *Writer) flushAll() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.drain(0)
}

func (w *Writer) writeBlock(first Run, b []byte, codec byte, count uint32) error {
	w.enter(first)
	sealBlock(b, w.info.ID, w.out.Offset(), len(b)-blockHeaderSize, codec, kindMessages, count)
	w.info.Blocks++
	return w.write(b)
}
