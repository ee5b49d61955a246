package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/internal/store/pebblecheck"
	"github.com/parleychat/parley/wal"
)

// openSpace is the disk space that Pebble needs at startup, in addition to a table for its logs.
const openSpace = 256 << 10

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
		if exists && isIncomplete(err) {
			err = fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		return nil, c.explain(fmt.Errorf("catalogue: %w", err), 0)
	}
	return c, nil
}

// isIncomplete recognises the damage that Pebble does not report as corruption: a missing file, a table of the wrong size, an empty
// manifest, and a changed name in its OPTIONS file.
func isIncomplete(err error) bool {
	texts := []string{"object size mismatch", "malformed manifest", "is not pristine", "name from file"}
	return errors.Is(err, os.ErrNotExist) || slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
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

func (c *catalogue) openPebble(readOnly bool) (kv.DB, error) {
	if !readOnly {
		if err := c.checkSpace(); err != nil {
			return nil, err
		}
	}
	o := kv.Options{Logger: c.logger, OnCorruption: c.noteCorruption, ReadOnly: readOnly, NoCompactions: c.brief}
	if c.memtable != 0 {
		o.Caches, o.Memtable = c.budget.Catalogues.Caches(), c.memtable
	}
	return kv.Open(c.fs, c.dir, o)
}

func (c *catalogue) noteCorruption(path string, cause error) {
	if _, known := c.damaged.LoadOrStore(path, true); !known {
		c.logger.Error("catalogue file is corrupt; restore the data directory from a backup", "file", path, "err", cause.Error())
	}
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
	case errors.Is(err, errMissing), kv.IsCorruption(err), errors.As(err, &gap) && gap.Missing && gap.Next <= cut+1:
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
