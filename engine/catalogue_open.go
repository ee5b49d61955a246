package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/budget"
	"github.com/parleychat/parley/internal/pebblecheck"
	"github.com/parleychat/parley/wal"
)

// pebbleFormat is pinned: Pebble upgrades a store to the format that it is given, and earlier releases could
// not open a newer one.
const pebbleFormat = pebble.FormatValueSeparation

const (
	// openSpace is the disk space that Pebble needs at startup, in addition to a table for its logs.
	openSpace = 256 << 10
	// openFailuresMax is the number of failed background writes after which a start gives up.
	openFailuresMax = 10
)

// openCatalogue opens an existing catalogue read-only, so that a start that is refused leaves it unchanged. See
// makeWritable.
func openCatalogue(fs vfs.FS, dir string, logger *slog.Logger, node *budget.Node) (*catalogue, error) {
	c := &catalogue{fs: fs, dir: dir, logger: logger, budget: node}
	exists, err := pebblecheck.Manifest(fs, dir)
	if err == nil && exists {
		c.dropped, err = pebblecheck.Logs(fs, dir)
	}
	if err == nil {
		c.readOnly = exists
		c.joinBudget()
		c.db, err = c.openPebble(exists)
	}
	if err != nil {
		c.leaveBudget()
		return nil, c.explain(fmt.Errorf("catalogue: %w", err), 0)
	}
	return c, nil
}

// makeWritable reopens the catalogue for writing, which also makes everything in it durable. It must be called
// before anything is deleted because of what the catalogue says. It does something only during Open.
func (c *catalogue) makeWritable() error {
	if !c.readOnly {
		return nil
	}
	db, err := c.openPebble(false)
	if err != nil {
		return fmt.Errorf("catalogue: %w", err)
	}
	if c.dropped != nil {
		c.logger.Warn("dropped a torn or damaged write at the end of the catalogue's log; the store does not depend on it",
			"file", c.dropped.Path, "detail", c.dropped.Reason)
	}
	old := c.db
	c.db, c.readOnly, c.dropped = db, false, nil
	return old.Close()
}

func (c *catalogue) openPebble(readOnly bool) (*pebble.DB, error) {
	var opened atomic.Bool
	var failures atomic.Int32
	defer opened.Store(true)
	opts := &pebble.Options{
		FS:                    markerFS{c.fs},
		ReadOnly:              readOnly,
		FormatMajorVersion:    pebbleFormat,
		MemTableSize:          catalogueMemory,
		L0CompactionThreshold: 4,
		L0StopWritesThreshold: 40,
		Logger:                pebbleLogger{c.logger},
		Cleaner:               deleter{},
		EventListener: &pebble.EventListener{
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				if _, known := c.damaged.LoadOrStore(info.Path, true); !known {
					c.logger.Error("catalogue file is corrupt; restore the data directory from a backup", "file", info.Path, "err", info.Details.Error())
				}
			},
			BackgroundError: func(err error) {
				switch {
				case opened.Load():
					c.logger.Error("catalogue: background work failed", "err", pebblecheck.Named(err).Error())
				case failures.Add(1) == openFailuresMax: // pebble.Open retries its flush forever and cannot be cancelled
					pebbleLogger{c.logger}.Fatalf("%v", err)
				}
			},
		},
	}
	opts.DisableAutomaticCompactions = c.brief
	// Most of it are the lines of users' lists, which are read whole: large blocks make for
	// few reads. And they are ids, which do not compress.
	for i := range opts.Levels {
		opts.Levels[i].BlockSize = 32 << 10
	}
	opts.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	c.share(opts)
	if readOnly {
		opts.FS = pebblecheck.Unlocked{FS: c.fs}
	} else if err := c.checkSpace(); err != nil {
		return nil, err
	}
	return pebble.Open(c.dir, opts)
}

// checkSpace returns ENOSPC if Pebble could not flush its logs, as it does at startup.
func (c *catalogue) checkSpace() error {
	names, err := c.fs.List(c.dir)
	if err != nil {
		return err
	}
	need := uint64(openSpace)
	for _, name := range names {
		if !strings.HasSuffix(name, ".log") {
			continue
		}
		info, err := c.fs.Stat(c.fs.PathJoin(c.dir, name))
		if err != nil {
			return err
		}
		need += uint64(info.Size())
	}
	if usage, err := c.fs.GetDiskUsage(c.dir); err == nil && usage.AvailBytes < need {
		return fmt.Errorf("%d bytes free, but at least %d are needed to start; free some disk space: %w", usage.AvailBytes, need, syscall.ENOSPC)
	}
	return nil
}

// explain replaces the error of a refused start if its cause is a damaged file of the catalogue. A catalogue that
// has lost its newest writes refers to segments and log records that were rightly deleted.
func (c *catalogue) explain(err error, cut wal.LSN) error {
	var cause *pebblecheck.CorruptError
	var gap *wal.CorruptError
	switch {
	case errors.As(pebblecheck.Named(err), &cause):
	case c.dropped == nil:
		return err
	case errors.Is(err, errMissing), pebble.IsCorruptionError(err), errors.As(err, &gap) && gap.Missing && gap.Next <= cut+1:
		cause = c.dropped
	default:
		return err
	}
	return fmt.Errorf("%w: catalogue file %w; restore the data directory from a backup", ErrCorrupt, cause)
}

// damagedFiles counts the tables in which Pebble has found corruption.
func (c *catalogue) damagedFiles() (n int) {
	for range c.damaged.Range {
		n++
	}
	return n
}
