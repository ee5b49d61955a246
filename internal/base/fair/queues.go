package fair

import (
	"context"
	"sync"
)

// Queues is a semaphore for each caller. In front of a queue that all share, it keeps one caller's backlog out of the
// way of the others. The zero value is ready, and it is safe for concurrent use.
type Queues[K comparable] struct {
	mu     sync.Mutex // guards below, and queue.users
	queues map[K]*queue
}

type queue struct {
	running chan struct{}
	users   int // running or waiting
}

// Enter waits, in order of arrival, until the caller has fewer than width entries. It reports false if ctx ends first.
// Otherwise, call Leave.
func (s *Queues[K]) Enter(ctx context.Context, caller K, width int) bool {
	s.mu.Lock()
	q := s.queues[caller]
	if q == nil {
		if s.queues == nil {
			s.queues = make(map[K]*queue)
		}
		q = &queue{running: make(chan struct{}, width)}
		s.queues[caller] = q
	}
	q.users++
	s.mu.Unlock()
	select {
	case q.running <- struct{}{}:
		return true
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		s.forget(caller, q)
		return false
	}
}

// Leave ends one of a caller's entries.
func (s *Queues[K]) Leave(caller K) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[caller]
	<-q.running
	s.forget(caller, q)
}

func (s *Queues[K]) forget(caller K, q *queue) {
	q.users--
	if q.users == 0 {
		delete(s.queues, caller)
	}
}
