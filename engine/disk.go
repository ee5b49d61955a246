package engine

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/store/kv"
)

// lookAtRoom reads the free disk space. Sends are refused before it is gone, because Pebble ends the
// process when it cannot write its own log.
func (e *Engine) lookAtRoom() {
	if e.replica != nil && e.replica.approachShare() {
		e.shrink()
	}
	if usage, err := e.fs.GetDiskUsage(e.dir); err == nil {
		e.noteRoom(usage.AvailBytes, usage.TotalBytes)
	}
}

// catalogueRoom is what Pebble may need at once: a log of its own, a table, and the
// merge of some. It ends the process when a write of its own fails, so it is not
// asked for one when there is less.
const catalogueRoom = 8 * kv.MemtableSize

// diskSpace tells background work whether there is enough disk space for it.
type diskSpace struct {
	fs     vfs.FS
	dir    string
	opts   *Options
	low    *atomic.Bool   // Engine.diskLow
	lacked *atomic.Uint64 // Engine.lacked
}

func (e *Engine) space() *diskSpace { return &diskSpace{e.fs, e.dir, &e.opts, &e.diskLow, &e.lacked} }

func (e *Engine) roomForCatalogue() error { return e.space().roomForCatalogue() }

func (d *diskSpace) roomForCatalogue() error {
	usage, err := d.fs.GetDiskUsage(d.dir)
	if need := min(catalogueRoom, d.opts.ReserveBytes/2); err == nil && usage.AvailBytes < need {
		return fmt.Errorf("%d bytes free, but the catalogue needs %d: %w", usage.AvailBytes, need, syscall.ENOSPC)
	}
	return nil
}

// lacks reports whether less than that is free on the disk.
func (d *diskSpace) lacks(bytes uint64) bool {
	usage, err := d.fs.GetDiskUsage(d.dir)
	return err == nil && usage.AvailBytes < bytes
}

// roomToMake is how much is to be free on the disk as long as something is there that can be had again: sends and
// files are not to be refused for it, and a merge that has found no room is to find it.
func (d *diskSpace) roomToMake() uint64 {
	return max(2*d.opts.ReserveBytes, d.opts.ArchiveLocalFree, d.lacked.Swap(0))
}

// roomToMerge refuses a merge that would take the room which is kept for everything
// else: until the old segments are deleted there are both.
func (d *diskSpace) roomToMerge(from []*openSegment) error {
	need := d.opts.ReserveBytes
	for _, o := range from {
		need += uint64(o.size)
	}
	usage, err := d.fs.GetDiskUsage(d.dir)
	if d.low.Load() || err == nil && usage.AvailBytes < need {
		d.lacked.Store(need)
		return errNoRoom
	}
	return nil
}

// errNoRoom ends a merge that would be in the way of others on a disk nearly full.
var errNoRoom = fmt.Errorf("remaining disk space is reserved for new messages: %w", syscall.ENOSPC)

// mayAwaitRoom has a flush that found the disk full tried again. Until then the
// head stays in memory and its records in the log: nothing is lost, and sends are
// refused. It reports false once the engine is to end: the log has what is not
// flushed. Open does not wait either, because nothing could interrupt it.
func (e *Engine) mayAwaitRoom(err error) bool {
	if e.opening && !e.opts.Manual {
		return false
	}
	if !e.diskLow.Swap(true) {
		e.opts.Logger.Warn("disk is full; rejecting sends until space is freed", "dir", e.dir, "err", err)
	}
	e.intake.Lock()
	defer e.intake.Unlock()
	return !e.closing
}

// awaitRoom waits a second, or until the engine has ended.
func (e *Engine) awaitRoom() {
	select {
	case <-e.ended:
	case <-time.After(time.Second):
	}
}

func (e *Engine) noteRoom(available, size uint64) {
	e.diskSize.Store(size)
	e.diskFree.Store(available)
	low := available < e.opts.ReserveBytes
	if low == e.diskLow.Load() {
		return
	}
	e.diskLow.Store(low)
	e.opts.Logger.Warn("free disk space crossed the reserve threshold", "dir", e.dir, "available", available,
		"reserve", e.opts.ReserveBytes, "sends refused", low)
}
