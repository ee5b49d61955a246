package wal

import (
	"context"
	"encoding/binary"
	"fmt"
)

// Record is one record of a batch: the bytes of Head, then those of Body. It
// is in two parts so that a caller with a fixed header need not build it in
// one piece first. Both are copied before Append returns.
type Record struct{ Head, Body []byte }

func (r *Record) size() int { return recordHeaderSize + len(r.Head) + len(r.Body) }

// room is where a batch goes: bytes that is its own, until its frame is told
// that the batch has been copied.
type room struct {
	frame *frame
	bytes []byte
	first LSN
	wake  chan<- struct{} // of the committer, if it is asleep
}

// Append copies a batch of records into the log, in order and one behind the
// other, and returns the LSN of the first. It waits for no disk. The records
// are durable when Commit says so. After an error nothing of the batch was
// stored.
func (l *Log) Append(records []Record) (first LSN, err error) {
	p, err := l.reserve(records, nil)
	if err == nil {
		p.fill(records)
	}
	return p.first, err
}

// AppendWait appends and waits until the records are durable; it returns the
// LSN of the last. When ctx ends first the records may still become durable.
func (l *Log) AppendWait(ctx context.Context, records ...Record) (last LSN, err error) {
	w := l.waiter()
	p, err := l.reserve(records, w)
	if err != nil {
		return 0, err
	}
	p.fill(records)
	last = p.first + LSN(len(records)) - 1
	if len(records) > 0 && !l.opts.Manual {
		if err := l.sleep(ctx, w); err != nil {
			return last, err
		}
	}
	return last, l.Wait(ctx, last)
}

// reserve gives a batch its LSNs and its room under the lock. The copying is
// done outside, by all callers at once; the committer waits for those of the
// frame that it is about to write. w, if there is one, is woken when that is
// done.
func (l *Log) reserve(records []Record, w *waiter) (room, error) {
	need := 0
	for i := range records {
		need += records[i].size()
	}
	if need > l.opts.BatchMax {
		return room{}, fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, need, l.opts.BatchMax)
	}
	l.mu.Lock()
	if l.err != nil {
		defer l.mu.Unlock()
		return room{}, l.err
	}
	p := room{first: l.nextLSN}
	if len(records) == 0 {
		l.mu.Unlock()
		return p, nil
	}
	if err := l.makeRoom(need); err != nil {
		l.mu.Unlock()
		return room{}, err
	}
	if need >= l.waiting { // also if it needed no rotation, because tidy has made one
		l.waiting = 0
	}
	f := l.open
	p.frame, p.bytes = f, f.file.buffer[f.end:f.end+need:f.end+need]
	f.copying.Add(1)
	f.add(p.first, len(records), need)
	if w != nil {
		f.enlist(w)
	}
	l.nextLSN += LSN(len(records))
	if l.asleep {
		p.wake, l.asleep = l.wake, false
	}
	l.mu.Unlock()
	return p, nil
}

// fill copies the records to their place.
func (p room) fill(records []Record) {
	if p.frame == nil {
		return
	}
	off := 0
	for i := range records {
		off = putRecord(p.bytes, off, &records[i])
	}
	p.frame.copying.Add(-1)
	// Woken before the copy, the committer could take this thread's core and spin there, waiting for the copy.
	if p.wake != nil {
		p.wake <- struct{}{}
	}
}

// putRecord writes a record at off and returns where it ends.
func putRecord(buffer []byte, off int, r *Record) int {
	binary.LittleEndian.PutUint32(buffer[off:], uint32(len(r.Head)+len(r.Body)))
	off += recordHeaderSize
	off += copy(buffer[off:], r.Head)
	return off + copy(buffer[off:], r.Body)
}

// makeRoom leaves the open frame with need bytes to spare, in a new frame or a
// new file where it must.
func (l *Log) makeRoom(need int) error {
	if l.open.end+need > l.current.limit || l.leavesWorn() {
		return l.rotateFor(need)
	}
	if l.open.count > 0 && l.open.end-l.open.start+need > l.frameLimit() {
		if alignUp(l.open.end)+frameHeaderSize+need > l.current.limit {
			return l.rotateFor(need)
		}
		l.open.more = true
		l.seal()
	}
	return nil
}

// seal hands the open frame to the committer and begins the next behind it.
func (l *Log) seal() {
	l.sealed = append(l.sealed, l.open)
	l.current.last = l.open.last()
	l.open = l.newFrame(l.current, alignUp(l.open.end))
}

// rotate goes on in the prepared file.
func (l *Log) rotate() error {
	if l.next == nil {
		l.stats.Refused++
		return ErrFull
	}
	if l.open.count > 0 {
		l.seal()
	}
	l.current.used = l.open.start
	l.frames = append(l.frames, l.open)
	l.full = append(l.full, l.current)
	l.current, l.next, l.rotated = l.next, nil, true
	l.open = l.newFrame(l.current, blockSize)
	l.wantFile()
	return nil
}

// Rotate ends the current file, so that the next record begins another. It
// reports false where the current file is empty or no other is ready.
func (l *Log) Rotate() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil || l.next == nil || l.open.count == 0 && l.current.last == 0 {
		return false
	}
	return l.rotate() == nil
}
