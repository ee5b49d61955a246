package budget

import (
	"sync"

	"github.com/parleychat/parley/internal/store/kv"
)

const (
	// tablesMax limits the open tables of all catalogues.
	tablesMax = 2048

	// headroom lets the cache keep its size: Pebble subtracts memtables from it, and cannot resize it.
	// So the cache is made this much larger, and what the memtables do not need stays reserved.
	headroom = 1 << 30

	// A catalogue's memtable is a quarter of its tables, within these limits. The first few catalogues
	// of a node get the largest, as a standalone store does.
	memtableMin, memtableMax = 64 << 10, 4 << 20
	largeMemtables           = 2
)

// Catalogues are the caches that the stores' Pebble databases share.
type Catalogues struct {
	size int64

	mu        sync.Mutex // guards below
	open      int
	memtables uint64 // twice the size of each, because Pebble keeps one for reuse
	caches    kv.Caches
	unreserve func()
}

// Join adds a catalogue of a size, and returns the size for its memtable.
func (c *Catalogues) Join(bytes int64) (memtable uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	if c.open == 1 {
		c.caches, c.unreserve = kv.NewCaches(c.size+headroom, tablesMax), func() {}
	}
	memtable = memtableMax
	if c.open > largeMemtables {
		memtable = uint64(min(max(bytes/4, memtableMin), memtableMax)) //nolint:gosec // positive
	}
	c.reserve(c.memtables + 2*memtable)
	return memtable
}

// Caches returns them to a catalogue that has joined.
func (c *Catalogues) Caches() kv.Caches {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.caches
}

// Leave removes a catalogue that is closed.
func (c *Catalogues) Leave(memtable uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserve(c.memtables - 2*memtable)
	c.open--
	if c.open == 0 {
		c.caches.Close()
		c.caches, c.unreserve = nil, nil
	}
}

func (c *Catalogues) reserve(memtables uint64) {
	c.unreserve()
	c.memtables, c.unreserve = memtables, c.caches.Reserve(int(headroom-min(memtables, headroom))) //nolint:gosec // at most headroom
}
