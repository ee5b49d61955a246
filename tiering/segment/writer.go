package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/directio"
	"github.com/parleychat/parley/internal/base/invariant"
)

// WriterOptions says how a segment is written. The zero value is for a flush.
type WriterOptions struct {
	// Compress packs messages with zstd, where that gains anything. It costs
	// about a microsecond a message: it is for merges, never for the way to an
	// acknowledgement.
	Compress bool
}

// Writer writes one segment: first all rows, then all runs with their messages.
// It is used from one goroutine.
type Writer struct {
	out  *directio.Writer
	name string
	info Info

	compress       bool
	short          shortBlocks
	pending        []pendingBlock // a ring
	oldest, queued int            // in pending
	first          Run            // of the block in columns

	lastRow    Key
	row        []byte // the row block being filled, with its header; empty for none
	inRow      uint32
	rowIndex   []byte
	blocks     int64 // where the message blocks begin; 0 while rows may come
	columns    columns
	started    bool // there was a run
	block      []byte
	blockIndex []byte
	filter     filterBuilder
	copied     int // blocks that were taken as they were
}

// Create begins the segment with the ids first to id at path, in the place of a
// file that stands there. After an error of any method only Abort may follow.
func Create(fs vfs.FS, path string, id, first uint64, o WriterOptions) (*Writer, error) {
	w := &Writer{name: fs.PathBase(path), info: Info{ID: id, First: first}}
	if first == 0 || first > id {
		invariant.Violated("invalid segment ID range %d to %d", first, id)
	}
	w.compress, w.pending = o.Compress, make([]pendingBlock, 1)
	if o.Compress {
		w.pending[0].pack = newPacker()
	}
	out, err := directio.Create(fs, path)
	if err != nil {
		return nil, fmt.Errorf("segment: create: %w", err)
	}
	w.out = out
	var h [headerSize]byte
	copy(h[:], headMagic)
	binary.LittleEndian.PutUint32(h[8:], formatVersion)
	binary.LittleEndian.PutUint64(h[16:], id)
	binary.LittleEndian.PutUint64(h[24:], first)
	binary.LittleEndian.PutUint32(h[12:], headerSum(h[:]))
	if err := w.write(h[:]); err != nil {
		return nil, errors.Join(err, w.out.Abort())
	}
	w.columns.grow()
	return w, nil
}

func (w *Writer) write(b []byte) error {
	if _, err := w.out.Write(b); err != nil {
		return fmt.Errorf("segment: write %s: %w", w.name, err)
	}
	return nil
}

// Run begins a run. Runs come in ascending order of partition and conversation.
func (w *Writer) Run(r Run) error {
	if w.blocks == 0 {
		if err := w.endRows(); err != nil {
			return err
		}
	}
	c := &w.columns
	if w.started && c.run.key().Compare(r.key()) >= 0 {
		invariant.Violated("run of %v written out of order after %v", r.Conversation, c.run.Conversation)
	}
	c.end()
	if size := c.size(); size >= blockTarget || (size >= shortBlockMin && w.short.take()) {
		if err := w.flush(); err != nil {
			return err
		}
	}
	c.run, w.started = r, true
	w.info.Runs++
	w.filter.run(keyHash(r.key()))
	return nil
}

// Add appends the next message of the run.
func (w *Writer) Add(m Message) error { return w.add(&m) }

func (w *Writer) add(m *Message) error {
	if !w.started {
		invariant.Violated("message written outside a run")
	}
	if len(m.Body) > BodyMax {
		return fmt.Errorf("%w: message body is %d bytes", ErrTooLarge, len(m.Body))
	}
	c := &w.columns
	if c.size() >= blockTarget {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if !c.open {
		if c.count == 0 {
			w.first = c.run
		}
		c.begin(c.run)
	}
	c.add(m, w.compress && !compresses(m.Body[max(0, min(m.Repeats, len(m.Body))):]))
	w.info.Messages++
	return nil
}

// enter names the block that begins in the index.
func (w *Writer) enter(r Run) {
	b := appendKey(w.blockIndex, r.key())
	b = binary.BigEndian.AppendUint64(b, uint64(r.First))
	b = append(b, 0, 0, 0, 0, 0, 0)
	put48(b[len(b)-6:], w.out.Offset())
	w.blockIndex = b
}

// copy appends a block of another segment that is packed, as it is: all of it is
// one piece, which goes on with the open run.
func (w *Writer) copy(from *block) error {
	if err := w.flushAll(); err != nil {
		return err
	}
	c, p := &w.columns, &from.pieces[0]
	first := c.run
	b := append(w.block[:0], make([]byte, blockHeaderSize+payloadHeaderSize)...)
	b = appendPiece(b, &c.run, p.to-p.from)
	b = append(b, from.directory[p.begins:]...)
	h, directory := b[blockHeaderSize:], len(b)-blockHeaderSize-payloadHeaderSize
	binary.LittleEndian.PutUint32(h, uint32(directory))
	binary.LittleEndian.PutUint32(h[4:], uint32(len(from.packed)))
	binary.LittleEndian.PutUint32(h[8:], uint32(from.unpacked))
	binary.LittleEndian.PutUint32(h[12:], 1)
	w.info.Raw += uint64(len(b) + from.unpacked + len(from.apart))
	b = append(append(b, from.packed...), from.apart...)
	w.block = b
	w.info.Messages += uint64(p.to - p.from)
	w.copied++
	c.run.First = p.end()
	return w.writeBlock(first, b, codecZstd, uint32(p.to-p.from))
}

// Finish completes the segment and syncs it. The name in its folder is the
// caller's to sync. The writer is closed, whatever the error.
func (w *Writer) Finish() (Info, error) {
	defer w.short.release()
	if err := w.finish(); err != nil {
		return Info{}, errors.Join(err, w.Abort())
	}
	w.info.Size = w.out.Offset()
	if err := w.out.Finish(); err != nil {
		return Info{}, fmt.Errorf("segment: finish %s: %w", w.name, err)
	}
	return w.info, nil
}

func (w *Writer) finish() error {
	if w.blocks == 0 {
		if err := w.endRows(); err != nil {
			return err
		}
	}
	if err := w.flushAll(); err != nil {
		return err
	}
	lines := w.filter.finish()
	f := footer{blocks: w.blocks, index: w.out.Offset(), lines: len(lines) / lineSize, info: w.info}
	w.info.Packed = f.packed()
	sum := uint32(0)
	for _, b := range [...][]byte{w.rowIndex, w.blockIndex, lines} {
		sum = crc32.Update(sum, castagnoli, b)
		if err := w.write(b); err != nil {
			return err
		}
	}
	return w.write(f.append(nil, sum))
}

// Abort closes an unfinished segment; its file is the caller's to remove.
func (w *Writer) Abort() error {
	w.short.release()
	for i := range w.pending {
		w.pending[i].encoding.Wait()
	}
	return w.out.Abort()
}
