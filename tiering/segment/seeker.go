package segment

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"github.com/parleychat/parley"
)

const (
	// heldMax limits the blocks that a seeker keeps between finding runs and reading them.
	heldMax = 32
	// prefetchMax limits the bytes that one prefetch asks of a segment.
	prefetchMax = 128 << 10
)

// blocks pools the blocks that are not in a cache.
var blocks = sync.Pool{New: func() any { return new(block) }}

// seeker reads one conversation from any number of segments. It keeps the blocks in which it found runs, so that
// their messages need no second read. One goroutine uses it, and can use it again after Release.
type seeker struct {
	missed func() // called before a read that may wait for the disk; can be nil
	key    Key
	want   parley.SeqRange
	held   []heldBlock

	// The position of Next.
	reader   *Reader
	next     int // the block after current
	current  heldBlock
	piece    *piece
	from, to int // the messages of current that are still wanted
	message  Message
	body     []byte
}

// NewSeeker returns a seeker that calls missed before a read that may wait for the disk.
func NewSeeker(missed func()) *seeker {
	return &seeker{missed: missed}
}

type heldBlock struct {
	*block
	reader *Reader
	number int
	pooled bool // else the cache shares it
}

func (h *heldBlock) release() {
	if h.pooled {
		blocks.Put(h.block)
	}
	*h = heldBlock{}
}

// Want sets the messages that the other methods look for.
func (s *seeker) Want(k Key, want parley.SeqRange) { s.key, s.want = k, want }

// Release gives up all blocks. The last message is no longer valid.
func (s *seeker) Release() {
	for i := range s.held {
		s.held[i].release()
	}
	s.current.release()
	*s = seeker{missed: s.missed, held: s.held[:0], body: s.body}
}

// Reaches reports whether the index alone shows that a segment's run begins at or before the first message wanted.
func (s *seeker) Reaches(r *Reader) bool {
	if r.messageBlocks() == 0 {
		return false
	}
	start, first := r.blockStart(r.findBlock(s.key, s.want.From))
	return start == s.key && first <= s.want.From
}

// Run is Reader.Run.
func (s *seeker) Run(r *Reader) (Run, bool, error) {
	if !r.filter.has(keyHash(s.key)) {
		return Run{}, false, nil
	}
	// The run begins in the last block whose first piece is before it, or in the one after.
	for i := r.findBlock(s.key, 0); i < r.messageBlocks(); i++ {
		if start, _ := r.blockStart(i); start.Compare(s.key) > 0 {
			break
		}
		h, err := s.acquire(r, i)
		if err != nil {
			return Run{}, false, err
		}
		p := h.find(s.key)
		if p == nil {
			h.release()
			continue
		}
		run := p.Run
		if _, size := r.messageBlock(i); run.First <= s.want.To && len(s.held) < heldMax && size <= 2*blockTarget {
			s.held = append(s.held, h)
		} else {
			h.release()
		}
		return run, true, nil
	}
	return Run{}, false, nil
}

// Begin makes Next read from a segment.
func (s *seeker) Begin(r *Reader) {
	s.reader, s.next, s.from, s.to = r, r.findBlock(s.key, s.want.From), 0, 0
}

// Next returns the next message wanted, which is valid until the next call, or nil if the segment has no more.
func (s *seeker) Next() (*Message, error) {
	for s.from == s.to {
		if more, err := s.nextBlock(); !more {
			return nil, err
		}
	}
	s.body = s.current.message(&s.message, s.piece, s.from, s.body)
	s.from++
	return &s.message, nil
}

func (s *seeker) nextBlock() (more bool, err error) {
	r, i := s.reader, s.next
	s.current.release()
	if i == r.messageBlocks() {
		return false, nil
	}
	if start, first := r.blockStart(i); start.Compare(s.key) > 0 || (start == s.key && first > s.want.To) {
		return false, nil
	}
	s.current, err = s.acquire(r, i)
	if err != nil {
		return false, err
	}
	s.next++
	p := s.current.find(s.key)
	if p == nil {
		return true, nil
	}
	first, last := max(p.First, s.want.From), min(p.end()-1, s.want.To)
	if first > last {
		return true, nil
	}
	if err := r.open(i, s.current.block); err != nil {
		return false, err
	}
	s.piece, s.from, s.to = p, p.from+int(first-p.First), p.from+int(last-p.First)+1
	return true, nil
}

// acquire returns a block whose messages may not be open. The caller releases it.
func (s *seeker) acquire(r *Reader, i int) (h heldBlock, err error) {
	for at, h := range slices.Backward(s.held) {
		if h.reader == r && h.number == i {
			s.held = slices.Delete(s.held, at, at+1)
			return h, nil
		}
	}
	h = heldBlock{reader: r, number: i}
	if k := (cacheKey{r.number, int64(i)}); r.cache != nil && r.cache.admits(k) {
		h.block, err = r.cache.get(context.Background(), k, func() (*block, error) {
			b := &block{frugal: true}
			return b, s.read(r, i, b)
		})
		return h, err
	}
	h.block, h.pooled = blocks.Get().(*block), true
	err = s.read(r, i, h.block)
	if err != nil {
		h.release()
	}
	return h, err
}

func (s *seeker) read(r *Reader, i int, b *block) error {
	at, size := r.messageBlock(i)
	b.file = grow(b.file, int(size))
	if r.cached == nil {
		if err := r.readAt(b.file, at); err != nil {
			return err
		}
	} else if !r.cached.TryReadAt(b.file, at) {
		s.prefetch(r, max(i+1, r.findBlock(s.key, s.want.From)))
		if s.missed != nil {
			s.missed()
		}
		// The read has started. A blocked system call keeps its CPU from other goroutines for a while, so let them start theirs.
		runtime.Gosched()
		if err := r.cached.ReadAt(b.file, at); err != nil {
			return r.readError(err, at, len(b.file))
		}
	}
	return r.evictIfBad(at, size, r.decodePieces(i, b, b.file))
}

// Prefetch starts to read the messages wanted of a segment into the page cache.
func (s *seeker) Prefetch(r *Reader) { s.prefetch(r, r.findBlock(s.key, s.want.From)) }

func (s *seeker) prefetch(r *Reader, first int) {
	if last := r.findBlock(s.key, s.want.To); r.cached != nil && first <= last && last < r.messageBlocks() {
		at, size := r.messageBlock(last)
		from := r.blockOffset(first)
		r.cached.Prefetch(from, min(at+size-from, prefetchMax))
	}
}
