package engine

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/durable"
)

// joinBudget sizes the memtable of a catalogue that shares a node's caches.
func (c *catalogue) joinBudget() {
	if c.budget == nil {
		return
	}
	var size int64
	names, _ := c.fs.List(c.dir) // Pebble reports what cannot be read
	for _, name := range names {
		if info, err := c.fs.Stat(c.fs.PathJoin(c.dir, name)); err == nil {
			size += info.Size()
		}
	}
	c.memtable = c.budget.Catalogues.Join(size)
}

func (c *catalogue) leaveBudget() {
	if c.memtable != 0 {
		c.budget.Catalogues.Leave(c.memtable)
		c.memtable = 0
	}
}

// share makes Pebble cheap for one of a node's many catalogues.
func (c *catalogue) share(o *pebble.Options) {
	if c.memtable == 0 {
		return
	}
	o.FS = lazyDirFS{o.FS}
	o.Cache, o.FileCache = c.budget.Catalogues.Caches()
	o.MemTableSize = c.memtable
	o.MemTableStopWritesThreshold = int(2 * catalogueMemory / c.memtable) //nolint:gosec // writes stall at the usual bytes
	// The default scheduler wakes ten times a second to see whether more compactions are allowed at once.
	// Here that is always one. Despite its name, this is the same scheduler without the timer.
	o.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
}

// lazyDirFS saves the five descriptors that Pebble keeps of its directory, which it only syncs.
type lazyDirFS struct{ vfs.FS }

// OpenDir implements vfs.FS.
func (fs lazyDirFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return lazyDir{f, fs.FS, name}, f.Close()
}

// lazyDir is a closed directory that is opened for each sync.
type lazyDir struct {
	vfs.File
	fs   vfs.FS
	name string
}

// Sync implements vfs.File.
func (d lazyDir) Sync() error { return durable.SyncDir(d.fs, d.name) }

// Close implements vfs.File.
func (lazyDir) Close() error { return nil }
