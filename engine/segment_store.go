package engine

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// segmentStore is the part of an engine that merging, sealing and archiving work on: the
// segment files and their catalogue. It has no access to the log, the heads or the rows.
type segmentStore struct {
	fs        vfs.FS
	dir       string
	opts      *Options
	space     *diskSpace
	catalogue *catalogue
	segments  *segments
	naming    *sync.RWMutex // Engine.naming

	fail    func(error) // ends the engine
	failure func() error
	failed  <-chan struct{} // closed once it has ended
}

// connect gives the background work its dependencies, once the catalogue is loaded.
func (e *Engine) connect() {
	store := &segmentStore{
		fs: e.fs, dir: e.dir, opts: &e.opts, space: e.space(), catalogue: e.catalogue, segments: &e.segments, naming: &e.naming,
		fail: e.fail, failure: e.failure, failed: e.ended,
	}
	writer := &merger{
		segmentStore: store,
		machine:      e.machine,
		stats:        &e.stats,
		clear:        e.clear,
		flushesLag:   e.flushesLag,
		throttle:     e.newThrottle(),
	}

	e.rewrites = rewrites{
		segmentStore: store, merger: writer, wake: e.merges.wake, renewLog: e.renewLog, unflushed: e.unflushed, closeHead: e.closeSoon,
		purge: e.purge,
	}
	e.rewrites.init()

	e.merges = merges{
		segmentStore: store, merger: writer, rewrites: &e.rewrites, busy: make(map[uint64]bool),
		sealer: &sealer{opts: store.opts, space: store.space, merger: writer},
	}
	e.merges.news.L = &e.merges.mu

	e.archive = archive{segmentStore: store, incarnation: e.incarnation, merges: &e.merges, rewrites: &e.rewrites, busy: e.busy}
	e.archive.init()
	e.segments.archive = &e.archive
	e.segments.undeleted.fs, e.segments.undeleted.opts = e.fs, &e.opts

	if e.replica != nil {
		log := &tierLog{e: e}
		e.segments.onError = store.markDamaged
		e.merges.sealer.log = &sealLog{segmentStore: store, log: log, fit: e.merges.sealer.fit}
		shareArchive(&e.archive, log)
	}
}
