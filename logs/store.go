package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

const (
	// MaxNameSize is the longest name of a log, in bytes. A name may contain any bytes.
	MaxNameSize = 255

	// MaxRecordSize is the longest data of a record, in bytes. A record may be empty.
	MaxRecordSize = 1 << 20
)

// Store is an open directory of logs. It is safe for concurrent use.
type Store struct {
	fs      vfs.FS
	dir     string
	engine  *engine.Engine
	machine machine
	cache   recordCache
	cold    object.Store // may be nil

	running context.Context // ends with ErrClosed or ErrFailed as its cause
	stop    context.CancelCauseFunc
	closing sync.Once

	backingUp chan struct{} // holds a value while the snapshot directory is in use
	writers   sync.Pool     // of *writer
}

// Open opens the store in a directory, or creates one if the directory is missing or empty. After a crash it
// recovers every acknowledged write. Pass nil for the default options. Relative paths are resolved once, by this call.
// If earlier runs were too short for a compaction and it is overdue, Open finishes it first.
//
// It returns [ErrLocked] if the directory is already open, and [ErrNotStore] if it holds something else.
func Open(dir string, options *Options) (*Store, error) {
	dir, err := resolve(dir)
	if err != nil {
		return nil, err
	}
	resolved := *cmp.Or(options, &Options{})
	resolved.ColdLocation, err = resolveLocation("ColdLocation", resolved.ColdLocation, dir)
	if err != nil {
		return nil, err
	}
	o, err := resolved.forEngine()
	if err != nil {
		return nil, err
	}
	return open(vfs.Default, dir, o)
}

func open(fs vfs.FS, dir string, o engine.Options) (*Store, error) {
	s := &Store{fs: fs, dir: dir, cold: o.Archive, backingUp: make(chan struct{}, 1)}
	s.machine.id = hashName
	s.cache.pages = make(map[pageKey]cachedPage)
	s.cache.limit = func() int64 { return s.engine.FreeRowMemory() }
	s.writers.New = func() any { return newWriter() }
	s.running, s.stop = context.WithCancelCause(context.Background())
	o.Failed = func(err error) { s.stop(translate(err)) }

	err := checkDirectory(fs, dir)
	if err == nil {
		s.engine, err = engine.Open(fs, dir, &s.machine, o)
		if catalogueDamaged(err) {
			err = fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
	}
	if err == nil {
		err = fs.RemoveAll(s.snapshotDir()) // one that a crash left would keep erased records
	}
	if err != nil {
		return nil, errors.Join(translate(err), s.Close())
	}
	return s, nil
}

// checkDirectory refuses to create a store among other files. The engine checks a directory that has a catalogue.
func checkDirectory(fs vfs.FS, dir string) error {
	if dir == "" {
		return fmt.Errorf("%w: the directory's name is empty", ErrNotStore)
	}
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) || slices.Contains(names, "catalogue") || slices.Contains(names, engine.RestoringFile) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("logs: %w", err)
	}
	harmless := []string{"lost+found", "LOCK", "wal", "segments", "rest", "pages"} // on a new volume, or after an interrupted Open
	for _, name := range names {
		if !slices.Contains(harmless, name) && !strings.HasPrefix(name, ".") {
			return fmt.Errorf("%w: %s contains %q; choose an empty directory", ErrNotStore, dir, name)
		}
	}
	return nil
}

// Close finishes the writes that the store has accepted, and releases the directory. Followers, backups and all
// later calls end with [ErrClosed]. Closing again does nothing.
//
// If a compaction is due, Close waits for it for up to two seconds. It also erases the data that is due for that, and
// once [Options.EraseWithin] is over it waits until that is done.
func (s *Store) Close() (err error) {
	s.closing.Do(func() {
		s.stop(ErrClosed)
		s.cache.close()
		s.backingUp <- struct{}{}
		if s.engine != nil {
			err = translate(s.engine.Close())
		}
		if s.cold != nil {
			err = errors.Join(err, s.cold.Close())
		}
	})
	return err
}
