package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Lock has a file in a folder say that somebody has the folder open, until it is closed. Who comes
// later is refused with ErrLocked, in this process as in others, whatever he calls the folder.
func Lock(fs vfs.FS, dir, name string) (io.Closer, error) {
	if fs == vfs.Default { // which tells the files of this process apart by their names
		if full, err := filepath.EvalSymlinks(dir); err == nil {
			dir = full
		}
		if full, err := filepath.Abs(dir); err == nil {
			dir = full
		}
	}
	lock, err := fs.Lock(fs.PathJoin(dir, name))
	if file := (*os.PathError)(nil); err != nil && !errors.As(err, &file) { // there is the file, but not its lock
		err = fmt.Errorf("%w: %w", ErrLocked, err)
	}
	return lock, err
}

// Open locks the folder, makes it where it is missing, replays what is durable
// from Options.From on, and begins a new file. An invalid frame at the very end
// is dropped with a warning (see Options.Checked). A folder that
// is open already is refused with ErrLocked.
func Open(fs vfs.FS, dir string, opts Options) (*Log, error) {
	l := &Log{
		fs: fs, dir: dir, opts: opts.withDefaults(),
		prepare: make(chan struct{}, 1), wake: make(chan struct{}, 1), stop: make(chan struct{}),
		opened: time.Now(),
	}
	l.sizer.Min, l.sizer.Max = l.opts.FirstFileSize, l.opts.FileSize
	if err := makeDir(fs, dir); err != nil {
		return nil, fmt.Errorf("wal: open: %w", err)
	}
	lock, err := Lock(fs, dir, "LOCK")
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", dir, err)
	}
	l.lock = lock
	if err := l.recover(); err != nil {
		l.closeFiles()
		l.freeBuffers()
		return nil, errors.Join(fmt.Errorf("wal: open: %w", err), lock.Close())
	}
	if !l.opts.Manual {
		l.wg.Go(l.commitLoop)
		l.wg.Go(l.prepareLoop)
	}
	l.wantFile()
	return l, nil
}

// makeDir makes the folder and its name durable.
func makeDir(fs vfs.FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return durable.SyncDir(fs, fs.PathDir(dir))
}

// recover replays the files and begins the one that new records go to.
func (l *Log) recover() error {
	numbers, err := List(l.fs, l.dir)
	if err != nil {
		return err
	}
	s := scanner{
		fs: l.fs, dir: l.dir, direct: l.direct(), alone: l.opts.Manual, retain: l.opts.Retain,
		from: l.opts.From, handle: l.opts.Replay, progress: l.opts.Progress, next: 1, unmarked: !l.marksEnd(),
	}
	err = s.scan(numbers, func(c *contents) {
		c.file.used = c.end
		l.full = append(l.full, c.file)
		l.number = c.file.number
	})
	if err != nil {
		return err
	}
	l.sortOut(s.end)
	for _, f := range l.full {
		if err := l.identify(f); err != nil {
			return err
		}
	}
	if s.next < l.opts.From {
		return fmt.Errorf("%w: next record is %d, expected at least %d; the log directory was lost or replaced by an older copy", ErrShort, s.next, l.opts.From)
	}
	if l.opts.Checked != nil {
		if err := l.opts.Checked(s.torn != nil); err != nil {
			return err
		}
	}
	if s.torn != nil {
		l.opts.Logger.Warn("dropped a torn write at the end of the log; if it was damaged after it was written, acknowledged messages may be lost",
			"file", s.torn.name, "offset", s.tornAt, "next", s.next)
		if err := l.clearTail(s.torn, s.tornAt); err != nil {
			return err
		}
	}
	if err := l.settle(&s); err != nil {
		return err
	}
	if err := l.openMark(&s); err != nil {
		return err
	}
	l.nextLSN = s.next
	l.durable.Store(uint64(s.next - 1))
	return l.beginFirst()
}

// beginFirst begins the file that new records go to. Whoever opens waits for
// it, so a file that is there already is taken.
func (l *Log) beginFirst() (err error) {
	var old *file
	if len(l.free) > 0 {
		old, l.free = l.free[0], l.free[1:]
	}
	size := l.opts.FirstFileSize
	if old != nil && old.size == l.opts.FileSize && !l.elastic() {
		size = old.size
	}
	l.number++
	if l.current, err = l.newFile(&file{number: l.number, size: size, sparse: l.elastic()}, old, hurry); err != nil {
		if old == nil { // a partial file would take the rest of a nearly full disk
			l.takeBack(l.number, nil)
		}
		return err
	}
	if l.fs == vfs.Default {
		l.opts.Logger.Info("write-ahead log opened", "dir", l.dir, "mode", writeMode(l.current.handle))
	}
	l.open = l.newFrame(l.current, blockSize)
	return nil
}

// sortOut leaves in full the files with records that the caller needs and the
// newest with any, which tells where the log ends; the others are used again.
func (l *Log) sortOut(newest *file) {
	found := l.full
	l.full = nil
	for _, f := range found {
		if f.last >= l.opts.From || f == newest {
			l.full = append(l.full, f)
			continue
		}
		freeBuffer(f.buffer)
		f.buffer = nil
		l.free = append(l.free, f)
	}
}

// settle makes sure that what was read is on the disk: after a killed process
// the newest frame may stand in the page cache alone. It is written once more,
// with the bytes that it has: if its sync had failed a sync alone would do
// nothing, for the kernel then holds its pages for clean.
func (l *Log) settle(s *scanner) error {
	if s.end == nil || mutant.On(mutant.TailNotRewritten) {
		return nil
	}
	h, err := l.fs.OpenReadWrite(l.fs.PathJoin(l.dir, s.end.name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	frame := make([]byte, s.endAt-s.newestAt)
	_, err = h.ReadAt(frame, int64(s.newestAt))
	if err == nil {
		_, err = h.WriteAt(frame, int64(s.newestAt))
	}
	if err := errors.Join(err, h.Sync(), h.Close()); err != nil {
		return fmt.Errorf("rewrite %s: %w", s.end.name, err)
	}
	return l.syncDir()
}

// clearTail zeroes the head of a torn frame, so that no later Open can take it
// for whole.
func (l *Log) clearTail(f *file, off int) error {
	h, err := l.fs.OpenReadWrite(l.fs.PathJoin(l.dir, f.name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = h.WriteAt(make([]byte, blockSize), int64(off))
	if err := errors.Join(err, h.Sync(), h.Close()); err != nil {
		return fmt.Errorf("clear tail of %s: %w", f.name, err)
	}
	return nil
}

// List returns the numbers of the log files in a folder, ascending.
func List(fs vfs.FS, dir string) ([]uint64, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	var numbers []uint64
	for _, name := range names {
		if n, ok := parseFileName(name); ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}
