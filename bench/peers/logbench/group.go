package main

import (
	"runtime"
	"sync"
)

// group gives a store with a single writer group commit: each transaction takes all appends that wait, and no
// timer delays it. Otherwise 256 goroutines would be no faster than one.
type group struct {
	commit func([]entry) error

	writing sync.Mutex
	mu      sync.Mutex // guards open
	open    *transaction
}

type entry struct {
	log  string
	seq  uint64 // the commit replaces 0 with the next sequence
	data []byte
}

type transaction struct {
	entries []entry
	done    chan struct{}
	err     error
}

func (g *group) append(log string, seq uint64, data []byte) (uint64, error) {
	g.mu.Lock()
	leads := g.open == nil
	if leads {
		g.open = &transaction{done: make(chan struct{})}
	}
	tx, i := g.open, len(g.open.entries)
	tx.entries = append(tx.entries, entry{log, seq, data})
	g.mu.Unlock()
	if leads {
		g.writing.Lock()
		defer g.writing.Unlock()
		runtime.Gosched() // lets the callers of the previous transaction join
		g.mu.Lock()
		g.open = nil
		g.mu.Unlock()
		tx.err = g.commit(tx.entries)
		close(tx.done)
	}
	<-tx.done
	return tx.entries[i].seq, tx.err
}
