package segment

import (
	"sync"

	"github.com/parleychat/parley/internal/base/directio"
)

// carryMax is the space before a window for the start of a block that the previous window ended in.
const carryMax = 128 << 10

// readAhead reads a scan's next window into buffer B while the scan uses buffer A.
type readAhead struct {
	buffers *directio.Pair
	reading sync.WaitGroup
	to      int64 // the end of the window in B, once reading is done; 0 if there is none
}

// fill moves a scan's window to a range of the file, and starts to read the next one.
func (a *readAhead) fill(s *scan, at, size int64) error {
	a.reading.Wait()
	b, to := a.buffers, a.to
	a.to = 0
	if carry := s.to - at; at >= s.from && carry >= 0 && carry <= carryMax && at+size <= to {
		copy(b.B[carryMax-carry:carryMax], s.buf[at-s.from:])
		b.A, b.B = b.B, b.A
		s.buf, s.from, s.to = b.A[carryMax-carry:], at, to
	} else { // the first window, a very large block, or a failed read, which this one repeats and reports
		s.buf = b.A
		if err := s.read(at, size); err != nil {
			return err
		}
	}
	next, from := b.B[carryMax:], s.to
	next = next[:min(int64(len(next)), s.limit-from)]
	if len(next) == 0 {
		return nil
	}
	if s.pace != nil {
		if err := s.pace(len(next)); err != nil {
			return err
		}
	}
	a.reading.Go(func() {
		if s.r.file.ReadAt(next, from) == nil {
			a.to = from + int64(len(next))
		}
	})
	return nil
}

// scan returns a scan of a part of an input. A long one reads ahead if the merge may use other goroutines.
func (m *merge) scan(r *Reader, from, limit int64) scan {
	s := scan{r: r, limit: limit, pace: m.pace}
	if _, local := r.file.(*directio.Reader); local && limit-from < directio.LongFile {
		s.step = scanSize / 4 // a merge of many small segments has a buffer for each
	}
	if m.concurrent && limit-from >= directio.LongFile {
		s.ahead = &readAhead{buffers: directio.NewPair()}
		m.ahead = append(m.ahead, s.ahead)
	}
	return s
}

// endScans waits for the reads in flight and releases their buffers.
func (m *merge) endScans() {
	for _, a := range m.ahead {
		a.reading.Wait()
		a.buffers.Release()
	}
	m.ahead = nil
}
