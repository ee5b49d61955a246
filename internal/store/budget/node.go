// Package budget holds what the stores of one cluster node share: memory for rows, heads and cached
// blocks, turns for background work, readers, and one timer. A Node needs no closing. It has
// goroutines only while it has stores or work.
package budget

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

// Limits are a node's memory, in bytes.
type Limits struct {
	Rows   int64
	Blocks int64 // of messages; the catalogues get as much again
	Heads  int64 // that are open; see shareHeads
}

// Store is a replica's store, as the budget sees it. No method may wait.
type Store interface {
	Usage() Usage
	// Tend is called once when the store joins, and then every Tick.
	Tend(Grant)
}

// Usage is a reading of a store.
type Usage struct {
	Rows     int64  // bytes
	RowsRead uint64 // rows that were loaded or created so far
	Commands uint64 // applied so far

	OpenHead, ClosedHeads int64 // bytes
	Leads                 bool
}

// Grant is what a store may use until the next Tick.
type Grant struct {
	RowLimit int64 // above this, it evicts rows
	RowSlack int64 // it refuses commands this much later than it would alone

	CloseHead bool // its open head is one of the largest, and they take too much
	Refuse    bool // its heads take more than their share, and flushes are far behind

	// Part is the store's share of the node's recent work, from 0 to 1.
	Part float64

	DiskFree  uint64
	DiskSize  uint64
	DiskKnown bool
}

// Tick is how often stores are tended.
const Tick = time.Second

// Node is shared by the stores in one data directory. Its methods may be called from any goroutine.
type Node struct {
	Blocks     *segment.BlockCache
	Catalogues Catalogues
	Readers    Readers

	fs     vfs.FS
	dir    string
	limits Limits
	turns  [kinds]chan struct{}
	queued [kinds]atomic.Int32

	mu      sync.Mutex // guards below; held while stores are tended
	stores  []*account // oldest first
	stop    chan struct{}
	counted segment.CacheStats
}

// account is what the node knows of a store.
type account struct {
	store Store
	Usage
	Grant
	work   float64 // commands and loads, decaying
	hungry bool    // it got new rows during the last tick
	blocks segment.CacheStats
}

// New returns the budget of a node whose stores are in or below dir.
func New(fs vfs.FS, dir string, l Limits) *Node {
	l.Heads = max(l.Heads, headsMin)
	return &Node{
		Blocks: segment.NewBlockCache(l.Blocks), Catalogues: Catalogues{size: l.Blocks}, Readers: Readers{fs: fs},
		fs: fs, dir: dir, limits: l, turns: newTurns(),
	}
}

// Limits returns the node's.
func (n *Node) Limits() Limits { return n.limits }

// Join adds a store.
func (n *Node) Join(s Store) {
	disk := n.readDisk()
	n.mu.Lock()
	defer n.mu.Unlock()
	a := &account{store: s, Usage: s.Usage(), Grant: disk}
	n.stores = append(n.stores, a)
	a.RowLimit, a.RowSlack, a.Part = n.limits.Rows/int64(len(n.stores)), n.limits.Rows/slackPart, 1
	s.Tend(a.Grant)
	if n.stop == nil {
		n.stop = make(chan struct{})
		go n.run(n.stop)
	}
}

// Leave removes a store, which is not called afterwards.
func (n *Node) Leave(s Store) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stores = slices.DeleteFunc(n.stores, func(a *account) bool { return a.store == s })
	if len(n.stores) == 0 && n.stop != nil {
		close(n.stop)
		n.stop = nil
	}
}

func (n *Node) run(stop <-chan struct{}) {
	tick := time.NewTicker(Tick)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			n.Tend()
		}
	}
}

func (n *Node) readDisk() Grant {
	usage, err := n.fs.GetDiskUsage(n.dir)
	return Grant{DiskFree: usage.AvailBytes, DiskSize: usage.TotalBytes, DiskKnown: err == nil}
}

// Tend does the work of one tick.
func (n *Node) Tend() {
	disk := n.readDisk()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range n.stores {
		a.read(a.store.Usage())
		a.Grant = disk
	}
	shareRows(n.stores, n.limits.Rows)
	shareHeads(n.stores, n.limits.Heads)
	for _, a := range n.stores {
		a.store.Tend(a.Grant)
	}
}

// BlockStats returns a store's part of the block cache's statistics and size. The oldest store
// reports all of them, so that sums over the stores are right.
func (n *Node) BlockStats(s Store) (stats segment.CacheStats, size int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.stores) == 0 || n.stores[0].store != s {
		return stats, 0
	}
	now, own := n.Blocks.Stats(), &n.stores[0].blocks
	own.Hits, own.Misses, own.Bytes = own.Hits+now.Hits-n.counted.Hits, own.Misses+now.Misses-n.counted.Misses, now.Bytes
	n.counted = now
	return *own, n.limits.Blocks
}
