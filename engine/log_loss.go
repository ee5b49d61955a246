package engine

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/durable"
	"github.com/parleychat/parley/internal/logend"
	"github.com/parleychat/parley/wal"
)

// markLogDir puts a file into the log's directory before a store is created. So that of an existing store is never empty.
func (e *Engine) markLogDir() error {
	dir := e.fs.PathJoin(e.dir, logDir)
	w, err := logend.Open(e.fs, dir)
	if err != nil {
		return err
	}
	return errors.Join(w.Close(), durable.SyncDir(e.fs, dir))
}

// checkLogDir notices the loss of the whole log, which the cut does not show before the first flush.
func checkLogDir(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err == nil && len(names) == 0 {
		return fmt.Errorf("%w: %s is empty; check that it is mounted", wal.ErrShort, dir)
	}
	return err
}

// lostLogError is an ErrLogLost with the text of its cause. That error's own text fits only a loss before the cut.
type lostLogError struct{ error }

// Unwrap returns ErrLogLost and the cause.
func (e lostLogError) Unwrap() []error { return []error{ErrLogLost, e.error} }

// lostLog adds advice to a wal.ErrShort.
func lostLog(err error, cut wal.LSN) error {
	return lostLogError{fmt.Errorf("log files were lost or replaced (the checkpoint is record %d): %w; "+
		"put them back, or restore the whole data directory", cut, err)}
}

// suspectCatalogue adds the other cause of a gap right after the cut: those records were flushed, and the catalogue has lost that.
func suspectCatalogue(err error, cut wal.LSN, unlisted []string) error {
	if gap, ok := errors.AsType[*wal.CorruptError](err); ok && gap.Missing && gap.Next <= cut+1 && len(unlisted) > 0 {
		return fmt.Errorf("the catalogue does not list %s, so its newest .log file may be missing or an older copy: %w", unlisted[0], err)
	}
	return err
}

// readCut returns the last record that the segments of a closed standalone store have, and its time. It changes nothing.
func readCut(fs vfs.FS, dir string) (_ wal.LSN, micros int64, err error) {
	if err := CheckCatalogue(fs, dir); err != nil {
		return 0, 0, err
	}
	c, err := openCatalogue(fs, fs.PathJoin(dir, catalogueDir), slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if at, err := c.replicaCut(); err != nil {
		return 0, 0, err
	} else if at != nil {
		return 0, 0, ErrReplicated
	}
	partitions, err := c.store()
	if err != nil {
		return 0, 0, err
	}
	at, err := c.cut(partitions)
	return at.lsn, at.time(), err
}
