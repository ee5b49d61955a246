package activity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// DefaultMemory is the default limit on an index's memory, in bytes.
const DefaultMemory = 512 << 20

const (
	idleMax    = time.Hour        // an index that nobody uses is dropped after this time
	retryAfter = 10 * time.Minute // an index that exceeded its limit is not built again for this time
	changedMax = 1 << 20          // conversations that can change between two queries without a new build
	scanRows   = 4096             // rows in one step of a build
)

// ErrBuilding says that the index is not up to date yet. The next query continues the work.
var ErrBuilding = fmt.Errorf("%w: the index of conversations is being built; repeat the request", parley.Unavailable)

// Index answers queries about the conversations of one shard. It is safe for concurrent use.
type Index struct {
	engine  *engine.Engine
	machine *rules.Machine
	memory  int

	turn chan struct{} // a lock that a query can stop waiting for; guards below
	idle *time.Timer   // nil before the first query
	*state
	tooLarge time.Time // when it last exceeded its limit
	closed   bool
}

// state is nil until the first query, and after the index was dropped.
type state struct {
	table
	watch   *watch
	scanned bool
	next    *engine.Position                          // where the build continues
	stale   map[parley.ConversationID]parley.TenantID // taken from watch, and not read yet
}

// New returns an empty index that may grow to about memory bytes, or to DefaultMemory for 0.
// The machine must be the engine's.
func New(e *engine.Engine, m *rules.Machine, memory int) *Index {
	return &Index{engine: e, machine: m, memory: cmp.Or(memory, DefaultMemory), turn: make(chan struct{}, 1)}
}

// Close releases the index. Later queries fail.
func (x *Index) Close() {
	x.turn <- struct{}{}
	defer x.unlock()
	x.closed = true
	if x.idle != nil {
		x.idle.Stop()
	}
	x.drop()
}

func (x *Index) lock(ctx context.Context) error {
	select {
	case x.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (x *Index) unlock() { <-x.turn }

func (x *Index) drop() {
	if x.state != nil {
		x.watch.stop()
		x.state = nil
	}
}

func (x *Index) dropIdle() {
	select {
	case x.turn <- struct{}{}:
		x.drop()
		x.unlock()
	default: // a query is using it, and sets the timer again
	}
}

// update brings the index up to date, as far as it can in a time. It returns ErrBuilding if work is left.
func (x *Index) update(ctx context.Context, within time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	err := x.lock(limited)
	if err == nil {
		err = x.catchUp(limited)
		x.unlock()
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return ErrBuilding
	}
	return err
}

func (x *Index) catchUp(ctx context.Context) error {
	switch {
	case x.closed:
		return parley.Stopping
	case !x.tooLarge.IsZero() && time.Since(x.tooLarge) < retryAfter:
		return x.errTooLarge()
	case x.idle == nil:
		x.idle = time.AfterFunc(idleMax, x.dropIdle)
	}
	defer x.idle.Reset(idleMax)
	for complete := false; !complete; {
		if x.state == nil { // the watch starts first, so that it reports whatever the scan misses
			x.state = &state{watch: startWatch(x.machine, changedMax)}
		}
		if err := x.scan(ctx); err != nil {
			return err
		}
		if err := x.refresh(ctx); err != nil { // what an earlier query has left
			return err
		}
		x.stale, complete = x.watch.take()
		if !complete {
			x.drop()
		}
	}
	return x.refresh(ctx)
}

// scan reads the rows that the build has not reached yet.
func (x *Index) scan(ctx context.Context) error {
	for !x.scanned {
		var rows []*facts
		found, next, err := engine.Scan(ctx, x.engine, x.next, scanRows, func(row []byte) bool {
			keep := listed(row)
			if keep {
				rows = append(rows, factsOf(row))
			}
			return keep
		})
		if err != nil {
			return err
		}
		for i, p := range found {
			if !rules.HoldsCopies(p.Conversation) {
				x.load(p.Conversation, rows[i])
			}
		}
		if err := x.checkSize(); err != nil {
			return err
		}
		x.next, x.scanned = next, next == nil
		if x.scanned {
			x.finishLoad()
		}
	}
	return nil
}

// refresh reads the stale conversations again.
func (x *Index) refresh(ctx context.Context) error {
	for len(x.stale) > 0 {
		some := make([]reference, 0, min(len(x.stale), scanRows))
		for id, tenant := range x.stale {
			some = append(some, reference{tenant, id})
			if len(some) == cap(some) {
				break
			}
		}
		rows, err := read(ctx, x.engine, some)
		if err != nil {
			return err
		}
		for i, r := range some {
			if delete(x.stale, r.id); !rules.HoldsCopies(r.id) {
				x.set(r.id, rows[i])
			}
		}
		if err := x.checkSize(); err != nil {
			return err
		}
	}
	x.stale = nil
	return nil
}

// checkSize drops the index if it exceeds its limit.
func (x *Index) checkSize() error {
	if x.bytes() <= x.memory {
		return nil
	}
	x.drop()
	x.tooLarge = time.Now()
	return x.errTooLarge()
}

func (x *Index) errTooLarge() error {
	return fmt.Errorf("%w: the index of conversations needs more than %d bytes of memory; "+
		"raise --list-index-memory, or list without filters and order",
		parley.Unsupported, x.memory)
}
