package engine

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// What a folder holds.
const (
	lockFile     = "LOCK"
	logDir       = "wal"
	segmentsDir  = "segments"
	restDir      = "rest"
	pagesDir     = "pages"
	catalogueDir = "catalogue"
	asideSuffix  = ".aside"
)

// RestoringFile stands in a folder while a store is put there from a backup. Open refuses
// one that has it: what is missing is not lost.
const RestoringFile = "RESTORING"

// Open locks the folder, makes it where it is missing, and brings the machine
// to where the log ends. It refuses a folder that is in use (ErrLocked), whose
// log ends before the cut (ErrLogLost), whose restore did not end (ErrRestoring), or that is damaged (ErrCorrupt,
// wal.ErrCorrupt, segment.ErrCorrupt): it never guesses.
func Open(fs vfs.FS, dir string, m Machine, opts Options) (*Engine, error) {
	if runtime.GOOS == "windows" { // the engine syncs directories, and removes files that are open
		return nil, fmt.Errorf("engine: cannot open a store on Windows; run the program on Linux or in WSL 2: %w", errors.ErrUnsupported)
	}
	e := &Engine{
		fs: fs, dir: dir, opts: opts.withDefaults(), machine: m,
		timings: newTimings(), landed: landed{some: make(chan struct{}, 1)}, commits: make(chan commit, commitQueue), ended: make(chan struct{}),
	}
	e.rowLimit.Store(int64(e.opts.RowMemory))
	e.timings.onlyStages = e.opts.embedded
	e.companions = companionsOf(m)
	e.interval = newInterval(&e.opts, m)
	e.flushes = make(chan *head, e.opts.headsQueue())
	e.loads.some.L = &e.loads.mu
	e.slabs.memory = &e.memory
	e.tx.engine, e.tx.live = e, true
	e.outbox.engine = e
	if err := durable.MakeDir(fs, dir); err != nil {
		return nil, fmt.Errorf("engine: open: %w", err)
	}
	lock, err := wal.Lock(fs, dir, lockFile)
	switch {
	case errors.Is(err, wal.ErrLocked):
		return nil, fmt.Errorf("%w: %s: %w", ErrLocked, dir, err)
	case err != nil:
		return nil, fmt.Errorf("engine: open %s: %w", dir, err)
	}
	e.lock = lock
	if _, err := fs.Stat(fs.PathJoin(dir, RestoringFile)); err == nil && !opts.Restoring {
		return nil, errors.Join(fmt.Errorf("engine: open %s: %w", dir, ErrRestoring), lock.Close())
	}
	if err := e.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("engine: open %s: %w", dir, err), lock.Close())
	}
	if e.opts.Manual {
		return e, nil
	}
	e.startLoaders()
	e.flusher.Go(e.flushLoop)
	e.applier.Go(e.applyLoop)
	if e.opts.embedded {
		e.merges.finishOverdue()
	}
	e.merges.start()
	e.startUpkeep()
	if e.opts.embedded {
		e.upkeep.running.Go(e.preload)
	}
	return e, nil
}

func (e *Engine) open() error {
	for _, d := range []string{segmentsDir, restDir, pagesDir, catalogueDir, logDir} {
		if err := e.fs.MkdirAll(e.fs.PathJoin(e.dir, d), 0o700); err != nil {
			return err
		}
	}
	if err := durable.SyncDir(e.fs, e.dir); err != nil {
		return err
	}
	if err := e.checkOnlySegments(); err != nil {
		return err
	}
	c, err := openCatalogue(e.fs, e.fs.PathJoin(e.dir, catalogueDir), e.opts.Logger, e.opts.Budget)
	if err != nil {
		return err
	}
	e.catalogue = c
	if err := e.load(); err != nil {
		return errors.Join(c.explain(err, 0), c.close())
	}
	e.connect()
	e.opening = true
	e.replay.init(e)
	if err := e.recover(); err != nil {
		if e.log != nil {
			err = errors.Join(err, e.log.Close())
			e.log.Release()
		}
		e.memory.release()
		return errors.Join(c.explain(err, e.replay.cut.lsn), e.segments.close(), c.close())
	}
	e.opening = false
	e.replay.replayers = nil
	return nil
}

// load reads the state at the cut.
func (e *Engine) load() error {
	partitions, err := e.catalogue.store()
	if err != nil {
		return err
	}
	if partitions == 0 {
		// The store record is synced before the incarnation is written.
		if _, err := e.fs.Stat(e.fs.PathJoin(e.dir, incarnationFile)); err == nil && e.catalogue.dropped != nil {
			return fmt.Errorf("%w: the store record %w", ErrCorrupt, errMissing)
		}
		if e.opts.Replicated {
			return ErrNotReplicated
		}
		if err := e.markLogDir(); err != nil {
			return err
		}
		partitions = e.opts.Partitions
		if err := e.catalogue.makeStoreFor(e.machine, partitions); err != nil {
			return err
		}
	}
	if err := e.catalogue.checkMachine(e.machine); err != nil {
		return err
	}
	if err := e.checkRules(); err != nil {
		return err
	}
	if err := errors.Join(e.catalogue.loadOwnership(partitions), e.catalogue.loadPurge()); err != nil {
		return err
	}
	e.partitions = make([]*partition, partitions)
	if e.replay.cut, err = e.catalogue.cut(partitions); err != nil {
		return err
	}
	for i := range e.partitions {
		e.partitions[i] = newPartition(e, parley.PartitionID(i), e.replay.cut.partitions[i])
	}
	if err := errors.Join(e.catalogue.each(keyRow, e.loadSlot), e.catalogue.countErasures(), e.catalogue.loadRenewal(), e.outbox.load()); err != nil {
		return err
	}
	if err := e.loadReplica(); err != nil {
		return err
	}
	if err := e.loadSealPeriod(); err != nil {
		return err
	}
	return e.loadIncarnation()
}

// recover opens the segments and brings the state to the end of the log. Only a
// store that is whole is swept: another may yet be mended, and a segment that the
// catalogue does not name may then be one that it should.
func (e *Engine) recover() error {
	named, err := e.catalogue.segments(keySegment)
	if err != nil {
		return err
	}
	old, err := e.catalogue.segments(keyPages)
	if err != nil {
		return err
	}
	paths, err := e.unnamed(slices.Concat(named, old))
	if err != nil {
		return err
	}
	if err := e.segments.open(e.fs, e.dir, e.blockCache(), slices.Concat(named, old), e.opts.progress("segments")); err != nil {
		return err
	}
	if err := e.scrub.load(e); err != nil {
		return err
	}
	number := uint64(1)
	if n := len(named); n > 0 {
		number = named[n-1].id + 1
	}
	e.oldest.Store(number)
	e.openHead(number)
	if err := e.replayLog(); err != nil {
		return suspectCatalogue(err, e.replay.cut.lsn, paths)
	}
	e.evictReplayed()
	e.inheritGrowth()
	return errors.Join(e.sweep(paths), e.outbox.sweep())
}

// evictReplayed drops rows that the replay needed and did not change, where they are more than memory may hold: it
// pinned them all, so that they were looked at in vain, and what comes next would be refused.
func (e *Engine) evictReplayed() {
	for _, p := range e.partitions {
		p.mu.Lock()
		t := &p.conversations
		for t.vain = 0; e.rowBytes.Load() > e.rowLimit.Load() && t.vain < 2*int(t.top); {
			e.evict(p, evictPartition)
		}
		p.mu.Unlock()
	}
}

// unnamed lists the files that the catalogue does not name, and refuses a folder
// without those that it does.
func (e *Engine) unnamed(named []listed) (paths []string, err error) {
	missing, known := make(map[string]bool), make(map[string]bool)
	for _, l := range named {
		for i, path := range l.files(e.fs, e.dir) {
			missing[path], known[path] = i == 0 && l.away == 0, true // a directory can be made again
		}
	}
	for _, folder := range roleFolders {
		files, err := e.fs.List(e.fs.PathJoin(e.dir, folder))
		if err != nil {
			return nil, err
		}
		for _, name := range files {
			path := e.fs.PathJoin(e.dir, folder, name)
			if known[path] {
				delete(missing, path)
			} else if _, _, ok := segment.ParseFileName(strings.TrimSuffix(strings.TrimSuffix(name, asideSuffix), directorySuffix)); ok {
				paths = append(paths, path)
			}
		}
	}
	for path, needed := range missing {
		if !needed {
			continue
		}
		return nil, fmt.Errorf("%w: segment %s %w; restore the data directory from a backup", ErrCorrupt, path, errMissing)
	}
	return paths, nil
}

// sweep sets aside the segments that a crash left unfinished, or merged and not
// yet deleted, and deletes those that an Open before set aside: the store has
// since been opened without them. What a flush or a merge has done meanwhile stays. Who opens the store without
// its archive does not know the copies of what is there, so he leaves all as it is.
func (e *Engine) sweep(paths []string) error {
	if e.opts.WithoutArchive {
		return nil
	}
	for _, path := range paths {
		var err error
		switch {
		case strings.HasSuffix(path, asideSuffix):
			err = e.fs.Remove(path)
		case !e.segments.has(path):
			err = e.fs.Rename(path, path+asideSuffix)
			e.catalogue.setAside(e.opts.Now().Add(asideFor - e.opts.eraseAfter()))
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return e.syncSegments(e.dir)
}

// syncSegments makes the names of segments durable, in the folder of a store.
func (e *Engine) syncSegments(dir string) error {
	var errs []error
	for _, folder := range roleFolders {
		errs = append(errs, durable.SyncDir(e.fs, e.fs.PathJoin(dir, folder)))
	}
	return errors.Join(errs...)
}
