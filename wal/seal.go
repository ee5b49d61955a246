package wal

import "time"

// sealer makes the committer write an empty frame once the log is idle. A damaged frame at the very end of
// the log looks like a torn write; with a valid frame after it, it is recognised as corruption.
type sealer struct {
	log     *Log
	timer   *time.Timer // runs while armed; it is not reset for each frame
	armed   bool
	due     bool // the newest record has no frame after it
	written bool // a frame was written since the timer started
	grown   bool // an elastic log was written since it last shrank
}

// wait blocks until there is something to commit, and seals the log meanwhile if it stays idle.
func (s *sealer) wait() error {
	l := s.log
	if !s.due && s.grown {
		s.timer.Reset(l.opts.Elastic.IdleAfter)
		select {
		case <-l.wake:
			return nil
		case <-s.timer.C:
		}
		s.grown = false
		l.shrink()
	}
	if !s.due || l.opts.SealAfter < 0 {
		<-l.wake
		return nil
	}
	if !s.armed {
		s.timer.Reset(l.opts.SealAfter)
		s.armed, s.written = true, false
	}
	select {
	case <-l.wake:
		return nil
	case <-s.timer.C:
	}
	s.armed = false
	l.mu.Lock()
	if !l.asleep { // an append or Close is about to send the wake-up
		l.mu.Unlock()
		<-l.wake
		return nil
	}
	l.asleep = false
	if s.written || (l.open.end > l.current.limit && (l.next == nil || l.rotate() != nil)) {
		l.mu.Unlock()
		return nil
	}
	f := l.open
	f.first = l.nextLSN
	l.writing, l.open = f, l.newFrame(l.current, alignUp(f.end))
	l.mu.Unlock()
	if err := l.write(f); err != nil {
		return err
	}
	s.due = false
	l.mu.Lock()
	l.writing, l.frames = nil, append(l.frames, f)
	l.mu.Unlock()
	return nil
}
