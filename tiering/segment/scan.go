package segment

import (
	"cmp"
	"iter"

	"github.com/parleychat/parley/internal/base/directio"
)

// scanSize is how much is read at once by who reads a file from end to end.
const scanSize = 1 << 20

// scan is a window on a file that moves forward.
type scan struct {
	r        *Reader
	limit    int64 // what stands from there on is not read
	step     int64 // how much is read at once; 0 for scanSize
	buf      []byte
	from, to int64
	pace     func(bytes int) error // may be nil
	ahead    *readAhead            // may be nil
}

// bytes is a stretch of the file, valid until the next call. Stretches must not
// go backwards.
func (s *scan) bytes(at, size int64) ([]byte, error) {
	if at < s.from || at+size > s.to {
		if err := s.fill(at, size); err != nil {
			return nil, err
		}
	}
	return s.buf[at-s.from : at-s.from+size], nil
}

func (s *scan) fill(at, size int64) error {
	if s.ahead != nil {
		return s.ahead.fill(s, at, size)
	}
	return s.read(at, size)
}

func (s *scan) read(at, size int64) error {
	from := at &^ (directio.Align - 1)
	step := cmp.Or(s.step, scanSize)
	to := min(max(from+step, (at+size+directio.Align-1)&^(directio.Align-1)), s.limit)
	if s.buf == nil {
		s.buf = directio.Buffer(int(min(step, to-from)))
	}
	if int64(len(s.buf)) < to-from {
		s.buf = directio.Buffer(int(to - from))
	}
	s.from, s.to = 0, 0
	if s.pace != nil {
		if err := s.pace(int(to - from)); err != nil {
			return err
		}
	}
	if err := s.r.readAt(s.buf[:to-from], from); err != nil {
		return err
	}
	s.from, s.to = from, to
	return nil
}

// AllRows yields every row of the segment in order, with large reads. A block that can not be read is an error,
// behind which it goes on with the next one.
func (r *Reader) AllRows() iter.Seq2[RowEntry, error] {
	return func(yield func(RowEntry, error) bool) {
		c := rowCursor{scan: scan{r: r, limit: r.blocks}}
		for {
			ok, err := c.next()
			switch {
			case err != nil:
				if !yield(RowEntry{}, err) {
					return
				}
			case !ok || !yield(c.RowEntry, nil):
				return
			}
		}
	}
}

// rowCursor stands at a row.
type rowCursor struct {
	scan
	RowEntry
	block int // the next
	rows  rowBlock
}

// next moves on; it reports false behind the last. After an error it goes on with the next block.
func (c *rowCursor) next() (bool, error) {
	for {
		if c.rows.r != nil {
			key, image, ok, err := c.rows.next()
			if err != nil {
				c.rows = rowBlock{}
				return false, err
			}
			if ok {
				c.Key, c.Image = parseKey(key), image
				return true, nil
			}
		}
		if c.block == c.r.rowBlocks() {
			return false, nil
		}
		i := c.block
		c.block++
		at, size := c.r.rowBlock(i)
		b, err := c.bytes(at, size)
		if err != nil && c.pace == nil { // nor may the disk give what is read with it; a merge gives up anyway
			b = make([]byte, size)
			err = c.r.readAt(b, at)
		}
		if err != nil {
			return false, err
		}
		if c.rows, err = c.r.rowsOf(i, b); err != nil {
			return false, err
		}
	}
}

// Placed is a message together with the piece of a run in which it stands.
type Placed struct {
	Run
	Message
}

// All yields every message of the segment in order, with large reads. A body is
// valid until the next message is asked for.
func (r *Reader) All() iter.Seq2[Placed, error] {
	return func(yield func(Placed, error) bool) {
		c := runCursor{scan: scan{r: r, limit: r.end}}
		var p Placed
		var scratch []byte
		for {
			ok, err := c.next()
			if err != nil {
				yield(Placed{}, err)
				return
			}
			if !ok {
				return
			}
			p.Run = c.piece.Run
			if err := r.open(c.block-1, &c.decoded); err != nil {
				yield(Placed{}, err)
				return
			}
			for i := c.piece.from; i < c.piece.to; i++ {
				scratch = c.decoded.message(&p.Message, c.piece, i, scratch)
				if !yield(p, nil) {
					return
				}
			}
		}
	}
}

// runCursor stands at a piece. Who wants its messages opens decoded.
type runCursor struct {
	scan
	decoded block
	block   int // the next
	at      int // of the next piece in decoded
	piece   *piece
}

// next moves on; it reports false behind the last.
func (c *runCursor) next() (bool, error) {
	if c.at == len(c.decoded.pieces) {
		if c.block == c.r.messageBlocks() {
			c.piece = nil
			return false, nil
		}
		at, size := c.r.messageBlock(c.block)
		b, err := c.bytes(at, size)
		if err != nil {
			return false, err
		}
		if err := c.r.decodePieces(c.block, &c.decoded, b); err != nil {
			return false, err
		}
		c.block++
		c.at = 0
	}
	c.piece = &c.decoded.pieces[c.at]
	c.at++
	return true, nil
}
