package tenants

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// DefaultMemory is the default limit on an index's memory, in bytes.
const DefaultMemory = 128 << 20

// entryBytes is the memory of an entry, with the unused room in its slice.
const entryBytes = 32

// ErrOff means that the index does not serve a listing, which must scan instead. That is so for the default tenant on
// a shard without others, and once the index has exceeded its memory or was closed.
var ErrOff = errors.New("tenants: the index is off")

// Index finds the users and conversations of a tenant. It is safe for concurrent use.
type Index struct {
	// Fixed by NewIndex.
	engine               *engine.Engine
	machine              *rules.Machine
	entriesMax           int64
	users, conversations []list // by partition
	watcher              rules.Creations
	building             chan struct{} // held while conversations are scanned

	watch    sync.Once
	off      atomic.Bool
	entries  atomic.Int64
	rowsRead atomic.Int64
}

// list has the IDs of one partition. It takes creations before it is complete, so that a build misses none.
type list struct {
	mu       sync.Mutex // taken after the partition's lock; guards below
	entries  []entry    // sorted
	complete bool
}

type entry struct {
	tenant parley.TenantID
	id     [16]byte
}

func (e entry) compare(o entry) int {
	if e.tenant != o.tenant {
		return cmp.Compare(e.tenant, o.tenant)
	}
	return bytes.Compare(e.id[:], o.id[:])
}

// NewIndex returns an empty index that may grow to about memory bytes, or to DefaultMemory for 0.
// The machine must be the engine's, and have no other index.
func NewIndex(e *engine.Engine, m *rules.Machine, memory int) *Index {
	x := &Index{
		engine: e, machine: m, entriesMax: int64(cmp.Or(memory, DefaultMemory) / entryBytes),
		users: make([]list, e.Partitions()), conversations: make([]list, e.Partitions()), building: make(chan struct{}, 1),
	}
	x.watcher = rules.Creations{
		User: func(p parley.PartitionID, t parley.TenantID, id [16]byte) { x.insert(&x.users[p], entry{t, id}) },
		Conversation: func(p parley.PartitionID, t parley.TenantID, id [16]byte) {
			x.insert(&x.conversations[p], entry{t, id})
		},
	}
	return x
}

// Close releases the index. Later listings fail with ErrOff.
func (x *Index) Close() {
	x.watch.Do(func() {})
	x.off.Store(true)
	rules.OnCreation(x.machine).CompareAndSwap(&x.watcher, nil)
	for _, lists := range [][]list{x.users, x.conversations} {
		for i := range lists {
			lists[i].mu.Lock()
			lists[i].entries = nil
			lists[i].mu.Unlock()
		}
	}
}

// RowsRead returns the number of rows that builds and listings have read.
func (x *Index) RowsRead() int64 { return x.rowsRead.Load() }

// begin starts a listing.
func (x *Index) begin(tenant parley.TenantID) error {
	if tenant == parley.DefaultTenant && !rules.HasTenants(x.machine) {
		return ErrOff
	}
	x.watch.Do(func() { rules.OnCreation(x.machine).Store(&x.watcher) })
	return x.check()
}

// check must also end a listing, whose lists may have been released meanwhile.
func (x *Index) check() error {
	if x.off.Load() || rules.OnCreation(x.machine).Load() != &x.watcher {
		return ErrOff
	}
	return nil
}

// grown counts new entries, and closes the index if they exceed its limit. No list may be locked.
func (x *Index) grown(n int) {
	if x.entries.Add(int64(n)) > x.entriesMax {
		x.Close()
	}
}

func (x *Index) insert(l *list, e entry) {
	l.mu.Lock()
	i, found := slices.BinarySearchFunc(l.entries, e, entry.compare)
	if found || x.off.Load() {
		l.mu.Unlock()
		return
	}
	l.entries = slices.Insert(l.entries, i, e)
	l.mu.Unlock()
	x.grown(1)
}

func (x *Index) remove(l *list, e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i, found := slices.BinarySearchFunc(l.entries, e, entry.compare); found {
		l.entries = slices.Delete(l.entries, i, i+1)
		x.entries.Add(-1)
	}
}

// fill completes a list with the entries of a scan that began after the watch.
func (x *Index) fill(l *list, scanned []entry) {
	slices.SortFunc(scanned, entry.compare) // without the lock, for which apply can wait
	l.mu.Lock()
	if l.complete || x.off.Load() {
		l.mu.Unlock()
		return
	}
	before := len(l.entries)
	l.entries, l.complete = merged(scanned, l.entries), true
	added := len(l.entries) - before
	l.mu.Unlock()
	x.grown(added)
}

// merged returns the union of two sorted slices.
func merged(a, b []entry) []entry {
	out := make([]entry, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch order := a[0].compare(b[0]); {
		case order < 0:
			out, a = append(out, a[0]), a[1:]
		case order > 0:
			out, b = append(out, b[0]), b[1:]
		default:
			b = b[1:]
		}
	}
	return append(append(out, a...), b...)
}

// above returns the lowest ID of e's tenant above e's, if the list has one, and whether the list is complete.
func (l *list) above(e entry) (id [16]byte, found, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, equal := slices.BinarySearchFunc(l.entries, e, entry.compare)
	if equal {
		i++
	}
	if i == len(l.entries) || l.entries[i].tenant != e.tenant {
		return id, false, l.complete
	}
	return l.entries[i].id, true, l.complete
}
