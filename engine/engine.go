package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// Engine is an open store. Its methods may be called from any goroutine, also while Close runs and after it: what
// needs the store ends with ErrClosed then, or with what ended the engine before.
type Engine struct {
	// Fixed by Open.
	fs          vfs.FS
	dir         string
	opts        Options
	machine     Machine
	companions  companionsFunc // nil if the machine has none
	lock        io.Closer
	catalogue   *catalogue
	log         Log
	replica     *Replica           // nil in a standalone store
	incarnation parley.Incarnation // names the store in backups and in the archive
	tear        parley.Incarnation // see tearFile

	raised     atomic.Pointer[parley.Incarnation] // by the last controlIncarnation since Open
	partitions []*partition

	memory    memory
	slabs     slabs
	segments  segments
	lists     longLists
	summaries summaries
	merges    merges
	rewrites  rewrites
	scrub     scrub
	archive   archive
	outbox    Outbox
	loads     loadQueue
	upkeep    upkeep
	growth    growth
	member    member
	callers   sync.Pool   // of *caller, for AppendWait
	commits   chan commit // to the applier
	landed    landed      // to the applier
	flushes   chan *head  // to the flusher
	ended     chan struct{}
	applier   sync.WaitGroup
	flusher   sync.WaitGroup
	loader    sync.WaitGroup
	erased    sync.Once // finishErasure

	rowCount  atomic.Int64 // of other tables than the conversations'
	rowBytes  atomic.Int64 // memory of conversations
	rowLimit  atomic.Int64 // Options.RowMemory, or less in a replica that shares it
	batches   atomic.Int64 // taken and not done
	admitting atomic.Int64 // appends that look at conversations
	shut      atomic.Bool  // no append does any more
	waiting   atomic.Int64 // commands whose conversation is being loaded
	floor     atomic.Int64 // stamp of the newest command applied
	shrunk    atomic.Int64 // when memoryFull evicted last: milliseconds since 1970
	logGone   atomic.Bool  // see watchLog
	diskLow   atomic.Bool
	diskFree  atomic.Uint64 // by the last look at the room
	diskSize  atomic.Uint64 // likewise
	lacked    atomic.Uint64 // room on the disk that a merge has not found since roomToMake was asked; 0: none did
	refusals  refusals
	stats     counters
	trimmed   atomic.Uint64 // newest LSN given to Log.Trim

	splitWaits atomic.Bool // a split is waiting for a flush, and no command is applied meanwhile

	oldest  atomic.Uint64           // number of the oldest head that is not flushed
	heads   atomic.Pointer[[]*head] // those not flushed, oldest first; changed under headsMu
	headsMu sync.Mutex

	// Owned by the applier; during Open, by Open.
	tx      Tx
	head    *head
	flushed chan struct{} // of the newest head closed; nil while there is none
	pieces  []piece       // of the group that is being applied
	kept    int           // commands that were applied, and not passed on
	decided []piece       // the pieces of those commands
	manual  manual
	done    []*Batch
	timings *timings
	held    *commit // taken from commits, and not yet its turn
	replay  replay
	opening bool // there is no flusher yet

	// Owned by the flusher; during Open, by Open.
	first *head // the oldest of those that are closed, if not in flushes: where the flusher begins
	short bool  // the disk was found full

	// naming is held by who changes which segments there are, from the write to the
	// catalogue until readers find the new set: shared, for such changes do not meet. Who
	// has it alone finds both agree, and the catalogue open unless shut is set.
	naming sync.RWMutex

	// readers is held, shared, by who reads the catalogue for a caller, or the rows of all partitions: see hold.
	readers sync.RWMutex

	intake  sync.Mutex // guards below; the order of proposals
	pending pending
	idle    chan struct{}
	err     error
	closing bool
	stamped int64 // the newest stamp given

	interval interval
}

// commit is what the applier takes next: a durable group, or one of the
// occasions that must come in order with them.
type commit struct {
	group  wal.Group
	failed error
	lost   []piece
	landed bool                 // batches have ended without the applier
	close  chan<- chan struct{} // close the head and say what is closed once it is flushed
	end    bool                 // nothing follows

	cut  *ReplicaCut // close a replica's head here, after the group if there is one
	then func()      // for the applier to call
}

// Incarnation changes when the store was put back from a copy, and when a start has dropped a torn
// write: in both cases, sequences that clients have seen may be given to other messages.
// In a cluster it also changes when a shard is recovered by force.
func (e *Engine) Incarnation() parley.Incarnation {
	if raised := e.raised.Load(); raised != nil {
		return *raised
	}
	return e.incarnation ^ e.tear
}

// Floor is a stamp below which nothing will be applied any more: whoever has
// seen the rows after asking for it has seen every change stamped before it. Only Rewind lowers it.
func (e *Engine) Floor() int64 { return e.floor.Load() }

// Checkpoint closes the open head and returns when it and all before it are
// flushed: a later Open has nothing before it to replay. A replica that is not the
// leader only waits for the heads that are closed.
func (e *Engine) Checkpoint(ctx context.Context) error {
	if e.replica != nil {
		if err := e.replica.checkpoint(func(done <-chan struct{}) error { return e.Wait(ctx, done) }); err != nil {
			return err
		}
	}
	return e.awaitFlushes(ctx)
}

// awaitFlushes is Checkpoint, except that a replica's open head stays open.
func (e *Engine) awaitFlushes(ctx context.Context) error {
	closed := make(chan chan struct{}, 1)
	e.makeRoom()
	if isClosed(e.ended) {
		return e.failure()
	}
	select {
	case e.commits <- commit{close: closed}:
	case <-e.ended:
		return e.failure()
	case <-ctx.Done():
		return ctx.Err()
	}
	flushed, err := waitFor(ctx, e, closed, func() bool { return len(closed) > 0 })
	if err != nil || flushed == nil {
		return err
	}
	_, err = waitFor(ctx, e, flushed, func() bool { return isClosed(flushed) })
	return err
}

// waitFor receives what comes, also where the engine has ended since.
func waitFor[T any](ctx context.Context, e *Engine, c <-chan T, come func() bool) (x T, err error) {
	if err := e.stepUntil(come); err != nil {
		return x, err
	}
	select {
	case x = <-c:
		return x, nil
	default:
	}
	select {
	case x = <-c:
		return x, nil
	case <-e.ended:
		return x, e.failure()
	case <-ctx.Done():
		return x, ctx.Err()
	}
}

// Err is the error that ended the engine, nil while it takes commands.
func (e *Engine) Err() error { return e.failure() }

func (e *Engine) failure() error {
	e.intake.Lock()
	defer e.intake.Unlock()
	return e.err
}

// fail ends the engine: nothing more is taken, and what can still be finished
// is left to the log, from which the next Open takes it up.
func (e *Engine) fail(err error) {
	e.intake.Lock()
	first := e.err == nil || errors.Is(e.err, ErrClosed)
	if first {
		e.err = fmt.Errorf("%w: %w", ErrFailed, err)
		close(e.ended)
	}
	e.intake.Unlock()
	if !first {
		return
	}
	e.merges.wake() // and whoever waits for merges in Settle
	if e.opts.Failed != nil {
		e.opts.Failed(e.err)
	}
}

// Close finishes what was taken, flushes, and releases the folder. It returns
// the error that ended the engine, if one did. A second Close returns nil.
func (e *Engine) Close() error {
	if e.opts.embedded && !e.opts.Manual {
		e.erased.Do(e.finishErasure)
	}
	e.intake.Lock()
	if e.closing {
		e.intake.Unlock()
		return nil
	}
	e.closing = true
	failed := e.err
	if e.err == nil {
		e.err = ErrClosed
	}
	var idle chan struct{}
	if failed == nil && e.batches.Load() > 0 {
		idle = make(chan struct{})
		e.idle = idle
	}
	e.intake.Unlock()

	if e.replica != nil {
		e.replica.Stop()
		e.replica.resign()
	}
	if idle != nil {
		if err := e.stepUntil(func() bool { return isClosed(idle) }); err != nil {
			e.fail(err)
		}
		select {
		case <-idle:
		case <-e.ended:
		}
	}
	if failed == nil {
		failed = e.awaitFlushes(context.Background())
	}
	if failed == nil && e.opts.embedded {
		failed = e.finishMerges()
	}
	return errors.Join(failed, e.stop())
}

// stop ends the goroutines in the order of the data's way.
func (e *Engine) stop() error {
	e.stopUpkeep()
	e.merges.stop()
	e.archive.stop()
	e.upkeep.running.Wait()
	for e.opts.Manual && e.loadNext() {
	}
	e.loads.end()
	e.loader.Wait()
	var err error
	if e.log != nil {
		err = e.log.Close()
		if errors.Is(err, wal.ErrFailed) {
			err = nil // told already, as what ended the engine
		}
	}
	e.hand(commit{end: true})
	for e.opts.Manual && (e.applyNext() || e.flushNext()) {
	}
	e.applier.Wait()
	close(e.flushes)
	e.flusher.Wait()
	if !isClosed(e.ended) {
		close(e.ended)
	}
	for _, p := range e.partitions {
		p.mu.Lock()
		p.closed = true
		p.mu.Unlock()
	}
	if e.log != nil {
		e.log.Release()
	}
	e.shut.Store(true)
	for e.admitting.Load() > 0 {
		runtime.Gosched()
	}
	e.readers.Lock() // they end first
	defer e.readers.Unlock()
	e.memory.release()
	e.rowBytes.Store(0)
	e.naming.Lock() // a snapshot ends first
	defer e.naming.Unlock()
	return errors.Join(err, e.segments.close(), e.catalogue.close(), e.lock.Close())
}

// hold keeps the catalogue open, and rows in memory, until readers is unlocked. It is ErrClosed, and holds nothing,
// where that is too late.
func (e *Engine) hold() error {
	e.readers.RLock()
	if e.shut.Load() {
		e.readers.RUnlock()
		return ErrClosed
	}
	return nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
