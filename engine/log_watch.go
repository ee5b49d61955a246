package engine

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/base/timing"
)

// errLogGone refuses a batch that no start would find in the log.
var errLogGone = fmt.Errorf("%w: %w", parley.Unavailable, logend.ErrGone)

const (
	// lastCutWithin is how long a replica without its log stays in its group. If all replicas have lost their files, the leader needs
	// the others to commit the entry that makes all of them flush. It notices the loss up to a tick later than they do.
	lastCutWithin = 2 * time.Second

	// lastFlushWithin limits the wait for that flush.
	lastFlushWithin = 5 * time.Second
)

// watchedConsensus is a Consensus whose log can lose its files.
type watchedConsensus interface {
	CheckLog() error
	HasOtherVoters() bool
}

// watchedConsensus returns nil for a standalone store, and for a replica that has not started.
func (e *Engine) watchedConsensus() (watched watchedConsensus) {
	if e.replica == nil {
		return nil
	}
	if c := e.replica.consensus.Load(); c != nil {
		watched, _ = (*c).(watchedConsensus)
	}
	return watched
}

// watchLog is the chore that notices log files which were deleted or replaced under the store. From then on, batches are
// refused. The acknowledged commands may then be only in memory, so it flushes them instead of ending the engine at once.
func (e *Engine) watchLog(ctx context.Context) {
	var gone error
	consensus := e.watchedConsensus()
	if consensus != nil {
		gone = consensus.CheckLog()
	} else if l, ok := e.log.(*localLog); ok {
		gone = l.CheckFiles()
	}
	if gone != nil && !e.logGone.Swap(true) {
		e.opts.Logger.Error("refusing all writes, and saving the acknowledged ones; find the cause, then restart", "err", gone)
	}
	if !e.logGone.Load() {
		return
	}
	if consensus != nil {
		e.replica.CloseHead()
		timing.Sleep(ctx, lastCutWithin)
	}
	flushing, cancel := context.WithTimeout(ctx, lastFlushWithin)
	defer cancel()
	_ = e.awaitFlushes(flushing) // a flush reports its own failure, and the next tick covers the batches that were in flight

	// A replica must no longer count for a majority. An only voter stays, so that it can still be read and backed up.
	if consensus != nil && consensus.HasOtherVoters() && ctx.Err() == nil {
		e.fail(cmp.Or(gone, logend.ErrGone))
	}
}

// LogGone reports whether the store refuses all batches because files of its log were deleted or replaced while it was
// open.
func (e *Engine) LogGone() bool {
	return e.logGone.Load()
}
