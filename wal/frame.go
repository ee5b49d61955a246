package wal

import (
	"runtime"
	"sync/atomic"
	"time"
)

// frame is a stretch of one file's buffer that is written at once.
type frame struct {
	file  *file
	start int // of the header
	end   int // of the records
	first LSN
	count int
	final bool          // the empty frame of a log closed in good order
	more  bool          // see Group.More
	began time.Duration // its write, as timing.Now has it
	took  time.Duration // by its write

	waiters *waiter // for its records
	copying atomic.Int64
}

// newFrame takes a frame of before, so that a log that lives long makes none.
func (l *Log) newFrame(f *file, start int) *frame {
	var n *frame
	if k := len(l.frames); k > 0 {
		n = l.frames[k-1]
		l.frames = l.frames[:k-1]
	} else {
		n = new(frame)
	}
	n.file, n.start, n.end = f, start, start+frameHeaderSize
	n.first, n.count, n.final, n.more, n.waiters = 0, 0, false, false, nil
	return n
}

func (f *frame) add(first LSN, count, size int) {
	if f.count == 0 {
		f.first = first
	}
	f.count += count
	f.end += size
}

func (f *frame) last() LSN { return f.first + LSN(f.count) - 1 }

func (f *frame) holds(lsn LSN) bool { return f.count > 0 && f.first <= lsn && lsn <= f.last() }

func (f *frame) enlist(w *waiter) {
	w.next = f.waiters
	f.waiters = w
}

// copied waits for those who have reserved room and still copy. There will be
// no more of them: the frame is sealed, or the log has ended.
func (f *frame) copied() {
	for i := 0; f.copying.Load() != 0; i++ {
		if i >= spins {
			runtime.Gosched()
		}
	}
}

// complete puts the header before the frame's records and zeros behind them,
// and returns where the next frame begins.
func (f *frame) complete() (next int) {
	f.copied()
	b := f.file.buffer[f.start:f.end]
	putFrame(b, frameHeader{
		length: uint32(len(b) - frameHeaderSize), count: uint32(f.count),
		first: f.first, epoch: f.file.epoch,
	})
	next = alignUp(f.end)
	clear(f.file.buffer[f.end:next])
	return next
}

func (f *frame) group() Group {
	return Group{
		First: f.first, Count: f.count, File: f.file.number,
		Buffer: f.file.buffer, Offset: f.start + frameHeaderSize,
		Began: f.began, Durable: f.began + f.took, More: f.more,
	}
}
