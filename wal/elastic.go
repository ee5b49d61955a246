package wal

import (
	"os"
	"slices"
)

// An elastic log (Options.Elastic) differs from others in three ways. The sizes of its files follow
// the write rate. It keeps a descriptor and a buffer only for files that can still be written. And
// unless it is hot, a buffer has memory only where frames are being written.

// elasticRange is the ratio of an elastic log's largest file to its smallest.
const elasticRange = 128

// discardStep is how much of a sparse buffer is written before its memory is released.
const discardStep = 128 << 10

func (l *Log) elastic() bool { return l.opts.Elastic != nil }

// fits reports whether an empty file has room for a batch.
func (f *file) fits(need int) bool { return blockSize+frameHeaderSize+need <= f.limit }

// rotateFor rotates, or else has a file prepared that is large enough for a batch. The lock is held.
func (l *Log) rotateFor(need int) error {
	if l.elastic() && (l.next == nil || !l.next.fits(need)) {
		l.waiting = max(l.waiting, need)
		if l.stuck { // waiting for a larger file is normal, and must raise no alert
			l.stats.Refused++
		}
		l.wantFile()
		return ErrFull
	}
	l.waiting = 0
	return l.rotate()
}

// wantedSize returns the size for a new file. The lock is held.
func (l *Log) wantedSize() int {
	if !l.elastic() {
		return l.opts.FileSize
	}
	held := 0
	for _, f := range l.full {
		held += f.used
	}
	return l.sizer.Size(held, l.waiting)
}

// plan returns the size of the file that is to replace old, which may be nil, and whether its
// buffer is sparse. The lock is held.
func (l *Log) plan(old *file) (size int, sparse bool) {
	size = l.wantedSize()
	if !l.elastic() {
		return size, false
	}
	if old != nil && old.size > size && old.size <= l.opts.FileSize && !l.sizer.TooLarge(old.size, size) {
		size = old.size // recycling it saves writing zeros
	}
	return size, !l.sizer.Hot()
}

// wasteful reports whether a file for new records takes too much disk space or memory. The lock is held.
func (l *Log) wasteful(f *file) bool {
	return l.elastic() && (l.sizer.TooLarge(f.size, l.wantedSize()) || (!f.sparse && l.sizer.Cold()))
}

// surplus reports whether a trimmed file is not worth keeping. The lock is held.
func (l *Log) surplus(f *file) bool {
	return l.elastic() && (!l.sizer.Busy() || l.sizer.TooLarge(f.size, l.wantedSize()))
}

// noteWrite has the preparer review the files once a second while they are large, and when one is
// finished. The lock is held.
func (l *Log) noteWrite(f *frame) {
	second := l.second()
	if l.opts.Manual {
		second = int64(l.stats.Frames / 64) //nolint:gosec // a clock that depends only on the calls
	}
	large := l.current.size > l.sizer.Min || (l.next != nil && l.next.size > l.sizer.Min)
	if (l.sizer.Wrote(second, alignUp(f.end)-f.start) && large) || f.file != l.current {
		l.wantFile()
	}
}

// shrink is called by the committer when the log has been idle.
func (l *Log) shrink() {
	l.mu.Lock()
	l.sizer.Idle()
	l.mu.Unlock()
	l.wantFile()
}

// tidy leaves a wasteful current file, and releases what finished files hold. The preparer calls it.
func (l *Log) tidy() {
	var done []file
	l.mu.Lock()
	if l.err == nil && l.next != nil && l.wasteful(l.current) && !l.wasteful(l.next) {
		_ = l.rotate() // it fails only without a next file
	}
	for _, f := range slices.Concat(l.full, l.free) {
		beingWritten := l.writing != nil && l.writing.file == f
		pending := beingWritten || slices.ContainsFunc(l.sealed, func(x *frame) bool { return x.file == f })
		if pending || (f.handle == nil && f.buffer == nil) {
			continue
		}
		done = append(done, file{handle: f.handle})
		if f.buffer != nil {
			l.spare = append(l.spare, f.buffer)
		}
		f.handle, f.buffer = nil, nil
	}
	keep := 0
	if l.sizer.Hot() {
		keep = min(len(l.spare), 1)
	}
	for _, b := range l.spare[keep:] {
		done = append(done, file{buffer: b})
	}
	l.spare = l.spare[:keep]
	l.mu.Unlock()
	for i := range done {
		done[i].close()
		freeBuffer(done[i].buffer)
	}
}

// discardBefore releases the memory of the frames before one that the committer is writing: at
// once if that is a seal, and otherwise in steps.
func (f *frame) discardBefore() {
	file, end := f.file, f.start&^(os.Getpagesize()-1)
	if file.sparse && end > file.discarded && (f.count == 0 || end-file.discarded >= discardStep) {
		discard(file.buffer[file.discarded:end])
		file.discarded = end
	}
}
