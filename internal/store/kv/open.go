package kv

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/store/pebblecheck"
)

const (
	// format is pinned: Pebble upgrades a store to the format that it is given, and earlier releases could
	// not open a newer one.
	format = pebble.FormatValueSeparation

	// MemtableSize is the default size of the memtable, and what Pebble preallocates for its log. A larger batch is sorted
	// separately and becomes a table of its own. A busy store's batches are larger anyway, so more would only use memory.
	MemtableSize = 4 << 20

	// openFailuresMax is the number of failed background writes after which Open gives up.
	openFailuresMax = 10
)

// Options configure a store. Logger and OnCorruption are required.
type Options struct {
	Logger *slog.Logger
	// OnCorruption is called each time that a corrupt table is read.
	OnCorruption func(path string, cause error)

	// ReadOnly opens an existing store without locking or changing it.
	ReadOnly bool
	// NoCompactions suits a store that is closed again at once.
	NoCompactions bool

	// Caches, if set, make the store cheap as one of many. Memtable is then the size of its memtable.
	Caches   Caches
	Memtable uint64
}

// Open opens or creates the store in a directory.
func Open(fs vfs.FS, dir string, o Options) (DB, error) {
	var opened atomic.Bool
	var failures atomic.Int32
	defer opened.Store(true)
	opts := &pebble.Options{
		FS:                          markerFS{fs},
		ReadOnly:                    o.ReadOnly,
		FormatMajorVersion:          format,
		MemTableSize:                MemtableSize,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       40,
		DisableAutomaticCompactions: o.NoCompactions,
		Logger:                      logger{o.Logger},
		Cleaner:                     deleter{},
		EventListener: &pebble.EventListener{
			DataCorruption: func(info pebble.DataCorruptionInfo) { o.OnCorruption(info.Path, info.Details) },
			BackgroundError: func(err error) {
				switch {
				case opened.Load():
					o.Logger.Error("catalogue: background work failed", "err", pebblecheck.Named(err).Error())
				case failures.Add(1) == openFailuresMax: // pebble.Open retries its flush forever and cannot be cancelled
					logger{o.Logger}.Fatalf("%v", err)
				}
			},
		},
	}
	// Most keys are entries of users' conversation lists. A list is read whole, so large blocks save reads.
	// The entries are IDs, which do not compress.
	for i := range opts.Levels {
		opts.Levels[i].BlockSize = 32 << 10
	}
	opts.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	if o.Caches != nil {
		share(opts, o.Caches.(*caches), o.Memtable)
	}
	if o.ReadOnly {
		opts.FS = pebblecheck.Unlocked{FS: fs}
	}
	db, err := pebble.Open(dir, opts)
	if err != nil {
		return nil, err
	}
	return database{db}, nil
}

// share makes Pebble cheap for one of a node's many stores.
func share(o *pebble.Options, c *caches, memtable uint64) {
	o.FS = lazyDirFS{o.FS}
	o.Cache, o.FileCache = c.blocks, c.tables
	o.MemTableSize = memtable
	o.MemTableStopWritesThreshold = int(2 * MemtableSize / memtable) //nolint:gosec // writes stall at the usual bytes
	// The default scheduler wakes ten times a second to see whether more compactions are allowed at once.
	// Here that is always one. Despite its name, this is the same scheduler without the timer.
	o.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
}

// Missing reports whether a directory certainly has no store, so that Open would create one.
func Missing(fs vfs.FS, dir string) bool {
	found, err := pebble.Peek(dir, fs)
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	return !found.Exists
}

// IsCorruption reports whether an error was caused by a corrupt file of a store.
func IsCorruption(err error) bool { return pebble.IsCorruptionError(err) }

// deleter makes Pebble delete its log files. By default it reuses them, and they keep erased data until
// that is overwritten, which takes years on a quiet server.
type deleter struct {
	pebble.DeleteCleaner
	needsContents //nolint:unused // Pebble checks for its private method
}

// needsContents marks a cleaner whose files must not be reused. Pebble exports no other way to say so.
type needsContents struct{ pebble.ArchiveCleaner } //nolint:unused // see deleter

// logger passes on Pebble's errors, and drops its routine messages.
type logger struct{ to *slog.Logger }

func (logger) Infof(string, ...any) {}

func (l logger) Errorf(format string, args ...any) {
	l.to.Error("catalogue error", "err", fmt.Sprintf(format, args...))
}

// Fatalf is called when Pebble cannot write its own log, and must not return. Continuing would report a state that no
// longer reaches the disk, so the process exits. It does not panic, because a caller might recover. Everything that was
// acknowledged is in the engine's log.
func (l logger) Fatalf(format string, args ...any) {
	l.to.Error("catalogue: disk write failed; exiting: " + fmt.Sprintf(format, args...))
	os.Exit(1)
}
