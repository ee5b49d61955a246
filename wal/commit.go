package wal

import (
	"fmt"
	"time"

	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
)

// step is what one piece of the work behind the callers came to.
type step int

const (
	stepIdle   step = iota // nothing to do
	stepDone               // a piece is done; there may be more
	stepFailed             // to be tried again later
	stepEnd                // there will never be more
)

// commitLoop writes one frame after another.
func (l *Log) commitLoop() {
	s := sealer{log: l, timer: time.NewTimer(0), due: l.Durable() > 0}
	defer s.timer.Stop()
	for {
		l.gather()
		switch l.commitNext() {
		case stepDone:
			s.due, s.written, s.grown = true, true, l.elastic()
		case stepIdle:
			if err := s.wait(); err != nil {
				l.fail(err)
				return
			}
		case stepEnd:
			return
		}
	}
}

// commitNext writes one frame, if there is one.
func (l *Log) commitNext() step {
	f, s := l.takeFrame()
	if f == nil {
		return s
	}
	if mutant.On(mutant.AckBeforeWrite) && !f.final {
		l.opts.commit(f)
	}
	if err := l.write(f); err != nil {
		l.fail(err)
		return stepEnd
	}
	if f.final {
		return stepEnd
	}
	if !mutant.On(mutant.AckBeforeWrite) {
		l.opts.commit(f)
	}
	l.committed(f)
	return stepDone
}

func (o *Options) commit(f *frame) {
	if o.Commit != nil {
		o.Commit(f.group())
	}
}

// takeFrame takes the oldest frame that is to be written. With none it says
// whether there will be more, and from then on who appends wakes the loop.
func (l *Log) takeFrame() (*frame, step) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return nil, stepEnd
	}
	if len(l.sealed) == 0 && l.open.count > 0 {
		l.seal()
	}
	if len(l.sealed) > 0 {
		l.writing = l.sealed[0]
		l.sealed = append(l.sealed[:0], l.sealed[1:]...)
		return l.writing, stepDone
	}
	if !l.closing {
		l.asleep = !l.opts.Manual
		return nil, stepIdle
	}
	l.ended = true
	if l.open.end > l.current.limit {
		return nil, stepEnd
	}
	l.open.final = true
	l.open.first = l.nextLSN
	return l.open, stepDone
}

// write makes the frame durable: one write, one sync.
func (l *Log) write(f *frame) error {
	end := f.complete()
	if mutant.On(mutant.TwoFramesInOneWrite) {
		l.mu.Lock()
		if len(l.sealed) > 0 && l.sealed[0].start == end && l.sealed[0].file == f.file {
			end = l.sealed[0].complete()
		}
		l.mu.Unlock()
	}
	l.began.Store(int64(time.Since(l.opened)) + 1)
	err := f.file.writeAt(f.file.buffer[f.start:end], int64(f.start))
	began := time.Duration(l.began.Load() - 1)
	f.took, f.began = time.Since(l.opened)-began, timing.Of(l.opened)+began
	if err == nil {
		err = l.advanceMark(f)
	}
	l.began.Store(0)
	f.discardBefore()
	return err
}

// committed tells that a frame is durable to those who wait for it.
func (l *Log) committed(f *frame) {
	l.mu.Lock()
	if want := l.Durable() + 1; f.first != want {
		l.mu.Unlock()
		invariant.Violated("committed frame starts at record %d, expected %d", f.first, want)
	}
	l.durable.Store(uint64(f.last()))
	l.count(f)
	l.timeFrame(f)
	if l.opts.embedded {
		l.crowd = max(f.count, l.crowd-l.crowd/8-1)
	}
	if l.elastic() {
		l.noteWrite(f)
	}
	if !l.opts.Retain && f.file != l.current && f.file.last == f.last() {
		l.spare = append(l.spare, f.file.buffer)
		f.file.buffer = nil
	}
	waiters, early := f.waiters, l.early
	l.early, l.writing = nil, nil
	l.frames = append(l.frames, f)
	l.mu.Unlock()
	wakeAll(waiters)
	wakeAll(early)
}

// fail ends the log. Nothing is tried again: after a failed sync the kernel may
// have marked pages clean that never reached the disk.
func (l *Log) fail(err error) {
	err = fmt.Errorf("%w: %w", ErrFailed, err)
	if l.opts.Failed != nil {
		l.opts.Failed(err)
	}
	l.mu.Lock()
	l.err = err
	l.ended = true
	lists := l.takeWaiters()
	l.mu.Unlock()
	for _, list := range lists {
		wakeAll(list)
	}
}
