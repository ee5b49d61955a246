package engine

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// watchDisk looks at the room on the disk once a second. Sends are refused
// before it is gone: Pebble ends the process when it cannot write its own log.
func (e *Engine) watchDisk() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seconds := 1; e.lookAtRoom(); seconds++ {
		if seconds%600 == 0 {
			e.merges.wake() // what nobody writes to grows old, too
		}
		select {
		case <-e.ended:
			return
		case <-tick.C:
		}
	}
}

// lookAtRoom reports false where the file system does not tell its room.
func (e *Engine) lookAtRoom() bool {
	usage, err := e.fs.GetDiskUsage(e.dir)
	if err == nil {
		e.noteRoom(usage.AvailBytes)
	}
	return !errors.Is(err, vfs.ErrUnsupported)
}

// catalogueRoom is what Pebble may need at once: a log of its own, a table, and the
// merge of some. It ends the process when a write of its own fails, so it is not
// asked for one when there is less.
const catalogueRoom = 8 * catalogueMemory

func (e *Engine) roomForCatalogue() error {
	usage, err := e.fs.GetDiskUsage(e.dir)
	if need := min(catalogueRoom, e.opts.ReserveBytes/2); err == nil && usage.AvailBytes < need {
		return fmt.Errorf("%d bytes free, but the catalogue needs %d: %w", usage.AvailBytes, need, syscall.ENOSPC)
	}
	return nil
}

// lacks reports whether less than that is free on the disk.
func (e *Engine) lacks(bytes uint64) bool {
	usage, err := e.fs.GetDiskUsage(e.dir)
	return err == nil && usage.AvailBytes < bytes
}

// roomToMake is how much is to be free on the disk as long as something is there that can be had again: sends and
// files are not to be refused for it, and a merge that has found no room is to find it.
func (e *Engine) roomToMake() uint64 {
	return max(2*e.opts.ReserveBytes, e.opts.ArchiveLocalFree, e.lacked.Swap(0))
}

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

func (e *Engine) noteRoom(available uint64) {
	e.diskFree.Store(available)
	low := available < e.opts.ReserveBytes
	if low == e.diskLow.Load() {
		return
	}
	e.diskLow.Store(low)
	e.opts.Logger.Warn("free disk space crossed the reserve threshold", "dir", e.dir, "available", available,
		"reserve", e.opts.ReserveBytes, "sends refused", low)
}
