package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/wal"
)

// markLogDir puts a file into the log's directory before a store is created. An empty one has therefore lost its files.
func (e *Engine) markLogDir() error {
	dir := e.fs.PathJoin(e.dir, logDir)
	w, err := logend.Open(e.fs, dir)
	if err != nil {
		return err
	}
	return errors.Join(w.Close(), durable.SyncDir(e.fs, dir))
}

// checkOnlySegments refuses to create a store over the segments of one that has lost both its catalogue and its log.
func (e *Engine) checkOnlySegments() error {
	missing := CheckCatalogue(e.fs, e.dir)
	if missing == nil {
		return nil
	}
	files, logErr := wal.List(e.fs, e.fs.PathJoin(e.dir, logDir))
	segments, err := e.unnamed(nil)
	if len(files) == 0 && len(segments) > 0 {
		return missing
	}
	return errors.Join(logErr, err)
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
	unlisted = slices.DeleteFunc(unlisted, isAside)
	if gap, ok := errors.AsType[*wal.CorruptError](err); ok && gap.Missing && gap.Next <= cut+1 && len(unlisted) > 0 {
		return fmt.Errorf("%w: the catalogue lacks %s, so its newest .log file may be missing or an older copy: %w", ErrCorrupt, unlisted[0], err)
	}
	return err
}

func isAside(path string) bool { return strings.HasSuffix(path, asideSuffix) }

// storedCut is the checkpoint of a closed store.
type storedCut struct {
	Record   uint64
	Time     int64    // in microseconds
	Unlisted []string // segments that the catalogue does not have
}

// ReadCut returns the checkpoint of a closed standalone store with any machine. It changes nothing.
func ReadCut(fs vfs.FS, dir string) (none storedCut, err error) {
	if err := CheckCatalogue(fs, dir); err != nil {
		return none, err
	}
	c, err := openCatalogue(fs, fs.PathJoin(dir, catalogueDir), slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return none, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if at, err := c.replicaCut(); err != nil {
		return none, err
	} else if at != nil {
		return none, ErrReplicated
	}
	partitions, err := c.store()
	if err != nil {
		return none, err
	}
	at, err := c.cut(partitions)
	named, namedErr := c.segments(keySegment)
	pages, pagesErr := c.segments(keyPages)
	if err := errors.Join(err, namedErr, pagesErr); err != nil {
		return none, err
	}
	unlisted, err := (&Engine{fs: fs, dir: dir}).unnamed(slices.Concat(named, pages))
	return storedCut{Record: uint64(at.lsn), Time: at.time(), Unlisted: slices.DeleteFunc(unlisted, isAside)}, err
}
