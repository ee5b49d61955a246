package linkpreview

import (
	"context"
	"sync"
)

const hostRequestsMax = 2

type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }

// hostLimiter has a semaphore for each host with a running or waiting request, so at most fetchesMax.
type hostLimiter struct {
	mu    sync.Mutex // guards below
	hosts map[string]*hostRequests
}

type hostRequests struct {
	running semaphore
	joined  int
}

// join returns a host's semaphore, which is valid until leave.
func (l *hostLimiter) join(host string) semaphore {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hosts == nil {
		l.hosts = make(map[string]*hostRequests)
	}
	if l.hosts[host] == nil {
		l.hosts[host] = &hostRequests{running: make(semaphore, hostRequestsMax)}
	}
	l.hosts[host].joined++
	return l.hosts[host].running
}

func (l *hostLimiter) leave(host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hosts[host].joined--
	if l.hosts[host].joined == 0 {
		delete(l.hosts, host)
	}
}
