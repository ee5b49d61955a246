package segment

import (
	"bytes"
	"encoding/binary"
	"iter"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/directio"
)

// rowReadMax bounds one read of Rows, but for a block that is larger; rowGapMax
// is what it reads in vain rather than begin another.
const (
	rowReadMax = 256 << 10
	rowGapMax  = 16 << 10
)

// rowBuffers holds aligned memory for reads of row blocks.
var rowBuffers = sync.Pool{New: func() any { b := directio.Buffer(rowReadMax); return &b }}

// Row appends the image of a conversation's row to buf[:0]. It reports false if
// the segment has none. It costs one read of 4 KiB, or of more if the row is
// larger, and none if the filter or the index say that there is no row. Who looks for
// many, in many segments, has a Finder.
func (r *Reader) Row(p parley.PartitionID, c parley.ConversationID, buf []byte) (image []byte, ok bool, err error) {
	image = buf[:0]
	err = r.Rows([]Key{{p, c}}, func(_ int, found []byte) error {
		image, ok = append(image, found...), true
		return nil
	})
	return image, ok, err
}

// Rows calls f with the images of those conversations that have a row, and with
// their places in keys, which must be sorted. Neighbouring blocks are read
// together. An image is valid until f returns; an error of f ends it.
func (r *Reader) Rows(keys []Key, f func(i int, image []byte) error) error {
	pooled := rowBuffers.Get().(*[]byte)
	defer rowBuffers.Put(pooled)
	s := rowSpan{r: r, buf: *pooled}
	for i, k := range keys {
		if !r.filter.has(keyHash(k)) {
			continue
		}
		j := r.findRow(k)
		if j < 0 {
			continue
		}
		if err := s.read(j, keys[i+1:]); err != nil {
			return err
		}
		image, ok, err := s.rows.find(k)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		if err := f(i, image); err != nil {
			return err
		}
	}
	return nil
}

// rowSpan is a stretch of row blocks in memory.
type rowSpan struct {
	r        *Reader
	buf      []byte
	from, to int64 // what of the file is in buf
	current  int   // the block in rows, plus 1
	rows     rowBlock
}

// read makes rows the block j. If that must be read, those that later keys will
// need come with it.
func (s *rowSpan) read(j int, later []Key) error {
	if s.current == j+1 {
		s.rows.rewind()
		return nil
	}
	at, size := s.r.rowBlock(j)
	if at < s.from || at+size > s.to {
		if err := s.fill(at, at+size, later); err != nil {
			return err
		}
	}
	var err error
	s.rows, err = s.r.rowsOf(j, s.buf[at-s.from:at-s.from+size])
	s.current = j + 1
	return err
}

func (s *rowSpan) fill(from, to int64, later []Key) error {
	for _, k := range later {
		j := s.r.findRow(k)
		if j < 0 {
			break
		}
		at, size := s.r.rowBlock(j)
		if at-to > rowGapMax || at+size-from > rowReadMax {
			break
		}
		to = max(to, at+size)
	}
	if int64(len(s.buf)) < to-from {
		s.buf = directio.Buffer(int(to - from))
	}
	s.from, s.to = 0, 0
	if err := s.r.readAt(s.buf[:to-from], from); err != nil {
		return err
	}
	s.from, s.to = from, to
	return nil
}

// rowBlock is the rows of a block that was checked.
type rowBlock struct {
	r     *Reader
	at    int64 // of the block in the file
	all   []byte
	rest  []byte
	count uint32
	left  uint32
	last  []byte // the key before
}

// rowsOf checks the i-th row block, which stands whole in b.
func (r *Reader) rowsOf(i int, b []byte) (rowBlock, error) {
	at, _ := r.rowBlock(i)
	payload, err := r.checkBlock(b, at, kindRows)
	if err != nil {
		return rowBlock{}, err
	}
	if codec := b[8]; codec != codecRaw {
		return rowBlock{}, r.corrupt(at, "unknown codec %d", codec)
	}
	count := binary.LittleEndian.Uint32(b[28:])
	if count == 0 || len(payload) < keySize || !bytes.Equal(payload[:keySize], r.rowKey(i)) {
		return rowBlock{}, r.corrupt(at, "first row of the block does not match the index")
	}
	return rowBlock{r: r, at: at, all: payload, rest: payload, count: count, left: count}, nil
}

func (b *rowBlock) rewind() { b.rest, b.left, b.last = b.all, b.count, nil }

// next is the next row; ok is false behind the last.
func (b *rowBlock) next() (key, image []byte, ok bool, err error) {
	if b.left == 0 {
		if len(b.rest) > 0 {
			return nil, nil, false, b.r.corrupt(b.at, "%d trailing bytes after the rows", len(b.rest))
		}
		return nil, nil, false, nil
	}
	if len(b.rest) > keySize {
		n, k := binary.Uvarint(b.rest[keySize:])
		if k > 0 && n <= uint64(len(b.rest)-keySize-k) && bytes.Compare(b.last, b.rest[:keySize]) < 0 {
			end := keySize + k + int(n)
			key, image = b.rest[:keySize], b.rest[keySize+k:end:end]
			b.rest, b.last = b.rest[end:], key
			b.left--
			return key, image, true, nil
		}
	}
	return nil, nil, false, b.r.corrupt(b.at, "corrupt rows")
}

func (b *rowBlock) find(k Key) (image []byte, ok bool, err error) {
	var want [keySize]byte
	appendKey(want[:0], k)
	for {
		key, image, ok, err := b.next()
		if !ok || err != nil {
			return nil, false, err
		}
		switch bytes.Compare(key, want[:]) {
		case 0:
			return image, true, nil
		case 1:
			return nil, false, nil
		}
	}
}

// RowsFrom yields the rows whose keys are at least from, in order. It reads one block at a time and stops at
// the first error. An image is valid until the next row is requested.
func (r *Reader) RowsFrom(from Key) iter.Seq2[RowEntry, error] {
	return func(yield func(RowEntry, error) bool) {
		s := rowSpan{r: r}
		for j := max(r.findRow(from), 0); j < r.rowBlocks(); j++ {
			err := s.read(j, nil)
			for err == nil {
				var key, image []byte
				var ok bool
				if key, image, ok, err = s.rows.next(); !ok {
					break
				}
				if k := parseKey(key); k.Compare(from) >= 0 && !yield(RowEntry{Key: k, Image: image}, nil) {
					return
				}
			}
			if err != nil {
				yield(RowEntry{}, err)
				return
			}
		}
	}
}
