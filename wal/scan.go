package wal

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/logend"
)

// Scan reads the log in a folder without changing anything there and passes
// every group from the first record needed on to handle. It returns the LSN
// that the next record would have, and the place of a torn write at the end,
// if there is one. Nobody may write to the log meanwhile. On a simulated disk it
// starts no goroutine, so that the order of reads is always the same.
func Scan(fs vfs.FS, dir string, from LSN, handle func(Group) error) (next LSN, torn string, err error) {
	s := newScanner(fs, dir)
	s.from, s.handle = max(from, 1), handle
	if err := s.all(nil); err != nil {
		return s.next, "", err
	}
	if s.torn != nil {
		torn = fmt.Sprintf("%s:%d", s.torn.name, s.tornAt)
	}
	return s.next, torn, nil
}

// FileReport is what Inspect found in one file.
type FileReport struct {
	Number uint64
	Name   string
	Epoch  uint64 // 0: the file was never begun under its number, and is empty
	Size   int64  // in bytes
	End    int64  // the offset where its frames end

	Frames, Records int
	First, Last     LSN   // of its records; 0 where it has none
	Torn            int64 // the offset of a write that was not finished, 0 where there is none
	Closed          bool  // it ends with an empty frame: the log was closed gracefully, or sealed when idle
}

// Inspect is Scan for people who look at a log: it begins at the oldest record
// that there is, and tells of each file when it has passed its groups on.
// Either function may be nil.
func Inspect(fs vfs.FS, dir string, handle func(Group) error, file func(FileReport)) (next LSN, err error) {
	s := newScanner(fs, dir)
	s.handle = handle
	err = s.all(func(c *contents) {
		if file != nil {
			file(c.report())
		}
	})
	return s.next, err
}

// ahead is how many files are read and checked while one is replayed.
const ahead = 2

// scanner reads files in ascending order and holds them to the promises of
// format.go.
type scanner struct {
	fs       vfs.FS
	dir      string
	direct   bool // read past the page cache
	alone    bool // start no goroutine
	retain   bool // leave the files their buffers
	unmarked bool // ignore the end mark
	from     LSN  // 0: from the oldest there is
	handle   func(Group) error
	progress func(done, total int64)

	next     LSN   // the record expected
	end      *file // the last file with frames
	endAt    int   // where its frames end
	newestAt int   // where the last of them begins
	torn     *file // where a frame was begun and not completed, at the end
	tornAt   int

	done, said, total int64 // bytes, for progress

	mu    sync.Mutex // guards below
	spare [][]byte   // buffers to read into
}

func newScanner(fs vfs.FS, dir string) *scanner {
	onDisk := fs == vfs.Default
	return &scanner{fs: fs, dir: dir, direct: onDisk, alone: !onDisk, next: 1}
}

// all scans the whole folder.
func (s *scanner) all(took func(*contents)) error {
	numbers, err := List(s.fs, s.dir)
	if err == nil {
		err = s.scan(numbers, took)
	}
	if err != nil {
		return fmt.Errorf("wal: scan: %w", err)
	}
	return nil
}

// scan takes the files one after another, while the next are read and checked
// on other goroutines.
func (s *scanner) scan(numbers []uint64, took func(*contents)) error {
	defer s.freeSpare()
	mark, err := logend.Read(s.fs, s.dir)
	if err != nil {
		return err
	}
	if err := s.measure(numbers); err != nil {
		return err
	}
	loads := make([]chan *contents, len(numbers))
	begin := func(i int) {
		if i < len(numbers) && !s.alone {
			loads[i] = make(chan *contents, 1)
			go func() { loads[i] <- s.load(numbers[i]) }()
		}
	}
	for i := range ahead {
		begin(i)
	}
	for i, number := range numbers {
		var c *contents
		if s.alone {
			c = s.load(number)
		} else {
			c = <-loads[i]
		}
		begin(i + ahead)
		if err := s.take(c); err != nil {
			for _, load := range loads[min(i+1, len(loads)):min(i+1+ahead, len(loads))] {
				if load != nil {
					freeBuffer((<-load).file.buffer)
				}
			}
			return err
		}
		if took != nil {
			took(c)
		}
	}
	if s.unmarked {
		return nil
	}
	return s.checkEnd(mark)
}

// measure finds out how much there is to read, where somebody wants to know.
func (s *scanner) measure(numbers []uint64) error {
	if s.progress == nil {
		return nil
	}
	for _, number := range numbers {
		info, err := s.fs.Stat(s.fs.PathJoin(s.dir, fileName(number)))
		if err != nil {
			return err
		}
		s.total += info.Size()
	}
	return nil
}

// take replays one file.
func (s *scanner) take(c *contents) error {
	f := c.file
	err := c.err
	if corrupt, ok := errors.AsType[*CorruptError](err); ok {
		corrupt.Next = max(s.next, s.from)
	}
	for _, at := range c.frames {
		if err != nil {
			break
		}
		if err = s.frame(f, at.off, at.frameHeader); err == nil && s.done+int64(at.off) >= s.said+progressStep {
			s.tell(s.done + int64(at.off))
		}
	}
	if err == nil {
		err = s.tail(c)
	}
	if err != nil || !s.retain {
		s.giveBack(f)
	}
	if err != nil {
		return err
	}
	s.done += int64(f.size)
	s.tell(s.done)
	return nil
}

// progressStep is how many bytes are read between two words on it.
const progressStep = 16 << 20

func (s *scanner) tell(done int64) {
	s.said = done
	if s.progress != nil {
		s.progress(done, s.total)
	}
}

// frame takes one whole frame.
func (s *scanner) frame(f *file, off int, h frameHeader) error {
	if s.torn != nil && s.torn != f && h.first == s.next {
		// The tail was cut by an earlier Open, which went on in this file.
		s.torn = nil
	}
	switch {
	case h.first > s.next && h.first <= s.from && f.last == 0:
		// The first file, or one behind trimmed ones that left a hole.
	case s.from == 0 && s.next == 1 && h.first > 1:
		// The first file, whichever it is.
	case h.first != s.next:
		return s.missing(f, off, h.first)
	}
	s.next = h.first + LSN(h.count)
	if h.count == 0 {
		if s.end == nil && h.first > 1 { // the log was begun here: nothing else tells where it ends
			f.last = s.next - 1
			s.end, s.endAt, s.newestAt = f, alignUp(off+frameHeaderSize), off
		}
		return nil
	}
	f.last = s.next - 1
	s.end, s.endAt = f, alignUp(off+frameHeaderSize+int(h.length))
	s.newestAt = off
	g := Group{First: h.first, Count: int(h.count), File: f.number, Buffer: f.buffer, Offset: off + frameHeaderSize}.after(s.from)
	if g.Count == 0 || s.handle == nil {
		return nil
	}
	return s.handle(g)
}

// missing names the place of durable records that are gone.
func (s *scanner) missing(f *file, off int, found LSN) error {
	e := &CorruptError{File: f.name, Offset: int64(off), Next: s.next, Missing: found > s.next,
		Reason: fmt.Sprintf("found record %d, expected %d", found, s.next)}
	if s.end != nil && s.end != f {
		e.File, e.Offset = s.end.name, int64(s.endAt)
		e.Reason = fmt.Sprintf("records %d to %d are missing before %s", s.next, found-1, f.name)
	}
	return e
}

// tail tells a torn frame behind the whole ones, which is dropped, from damage
// in the middle: behind a torn frame no other of the same epoch can stand, and none
// can have been begun in a later file.
func (s *scanner) tail(c *contents) error {
	if c.later >= s.next {
		return &CorruptError{File: c.file.name, Offset: int64(c.end), Next: max(s.next, s.from), Reason: "corrupt frame followed by valid frames"}
	}
	if c.torn {
		if s.torn != nil {
			return &CorruptError{File: s.torn.name, Offset: int64(s.tornAt), Next: max(s.next, s.from), Reason: "corrupt frame followed by a frame in " + c.file.name}
		}
		s.torn, s.tornAt = c.file, c.end
	}
	return nil
}

// takeSpare finds a buffer of just that size to read into.
func (s *scanner) takeSpare(size int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, b := range s.spare {
		if len(b) == size {
			s.spare = append(s.spare[:i], s.spare[i+1:]...)
			return b
		}
	}
	return nil
}

func (s *scanner) giveBack(f *file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spare = append(s.spare, f.buffer)
	f.buffer = nil
}

func (s *scanner) freeSpare() {
	for _, b := range s.spare {
		freeBuffer(b)
	}
	s.spare = nil
}
