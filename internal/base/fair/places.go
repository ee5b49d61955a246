package fair

import (
	"context"
	"sync"
)

// Places counts what each caller has in progress. The zero value is ready, and it is safe for concurrent use.
type Places[K comparable] struct {
	mu      sync.Mutex // guards below
	used    int
	held    map[K]int
	closed  bool
	freed   chan struct{}  // closed by the next release; nil if nobody waits
	emptied sync.WaitGroup // counts the calls of TakeN that are not undone
}

// Take gives a caller one more place, unless that exceeds the limit. Call Release if it returns true.
func (p *Places[K]) Take(caller K, l Limit) bool { return p.TakeN(caller, 1, l) }

// TakeN is Take for n places, all or none. Call ReleaseN if it returns true.
func (p *Places[K]) TakeN(caller K, n int, l Limit) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take(caller, n, l)
}

// Await is Take for a caller who waits for a place. It reports false if ctx ends first.
func (p *Places[K]) Await(ctx context.Context, caller K, l Limit) bool {
	for {
		p.mu.Lock()
		if p.take(caller, 1, l) {
			p.mu.Unlock()
			return true
		}
		if p.freed == nil {
			p.freed = make(chan struct{})
		}
		freed := p.freed
		p.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
			return false
		}
	}
}

func (p *Places[K]) take(caller K, n int, l Limit) bool {
	own := p.held[caller] + n
	if p.closed || p.used+n > l.For(own) {
		return false
	}
	if p.held == nil {
		p.held = make(map[K]int)
	}
	p.held[caller] = own
	p.used += n
	p.emptied.Add(1)
	return true
}

// Release returns one of a caller's places.
func (p *Places[K]) Release(caller K) { p.ReleaseN(caller, 1) }

// ReleaseN undoes one call of TakeN.
func (p *Places[K]) ReleaseN(caller K, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used -= n
	p.held[caller] -= n
	if p.held[caller] == 0 {
		delete(p.held, caller)
	}
	if p.freed != nil {
		close(p.freed)
		p.freed = nil
	}
	p.emptied.Done()
}

// Used returns the number of places that are taken.
func (p *Places[K]) Used() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

// Close makes Take fail from now on, and waits until all places are released.
func (p *Places[K]) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.emptied.Wait()
}
