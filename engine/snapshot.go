package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/store/pebblecheck"
	"github.com/parleychat/parley/wal"
)

// Snapshot is what Engine.Snapshot made.
type Snapshot struct {
	Incarnation parley.Incarnation // of the store that it was made of
	Record      wal.LSN            // the last one that it has
	Newest      time.Time          // the stamp of its newest command; zero if it has none
}

// Snapshot makes a folder that is a store for itself: everything that was acknowledged before
// the call is in it, and nothing of what is proposed after the call has returned. Its segments
// are hard links to those of this store, so it takes next to no room, until merges replace
// them here: remove it soon. The folder must not exist, and be on the file system of the
// store. A store that is opened there begins a new incarnation.
//
// Flushes and merges wait for some milliseconds. After an error there may be a part of the folder.
// A replica that knows of damage makes none: see Replica.Damage.
func (e *Engine) Snapshot(ctx context.Context, to string) (s Snapshot, err error) {
	if e.replica != nil {
		if err := e.replica.Damage(); err != nil {
			return s, fmt.Errorf("engine: snapshot: %w", err)
		}
	}
	if err := e.Checkpoint(ctx); err != nil {
		return s, err
	}
	e.naming.Lock()
	defer e.naming.Unlock()
	if e.shut.Load() {
		return s, ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return s, err // the next one who asks may be making his
	}
	if s, err = e.snapshot(to); err != nil {
		return s, fmt.Errorf("engine: snapshot: %w", err)
	}
	return s, nil
}

func (e *Engine) snapshot(to string) (s Snapshot, err error) {
	if err := durable.MakeDir(e.fs, to); err != nil {
		return s, err
	}
	if err := errors.Join(e.linkSegments(to), e.outbox.link(to)); err != nil {
		return s, err
	}
	if err := e.catalogue.db.Checkpoint(e.fs.PathJoin(to, catalogueDir)); pebblecheck.IsUnreadableRecord(err) {
		e.catalogue.noteCorruption(e.catalogue.dir, err)
		return s, fmt.Errorf("%w: the manifest in %s: %w", ErrCorrupt, e.catalogue.dir, err)
	} else if err != nil {
		return s, err
	}
	at, err := e.catalogue.cut(len(e.partitions))
	if err != nil {
		return s, err
	}
	s = Snapshot{Incarnation: e.incarnation, Record: at.lsn}
	if t := at.time(); t > 0 {
		s.Newest = time.UnixMicro(t).UTC()
	}
	if err := wal.Begin(e.fs, e.fs.PathJoin(to, logDir), at.lsn+1, e.opts.Random); err != nil {
		return s, err
	}
	return s, durable.SyncDir(e.fs, to)
}

// linkSegments gives the files of the set in force a second name, in folders of the same names:
// whoever merges them away removes only the first.
func (e *Engine) linkSegments(to string) error {
	for _, folder := range roleFolders {
		if err := e.fs.MkdirAll(e.fs.PathJoin(to, folder), 0o700); err != nil {
			return err
		}
	}
	for o := range e.segments.current.Load().each() {
		for i, path := range o.listed.files(e.fs, to) {
			if err := e.fs.Link(o.files[i], path); err != nil {
				return err
			}
		}
	}
	return e.syncSegments(to)
}
