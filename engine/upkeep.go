package engine

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/store/budget"
)

// upkeep is the periodic work of a store. It is driven by one tick a second: the node's if the store
// has a budget, and otherwise its own. Each chore has a goroutine only while it runs.
type upkeep struct {
	ctx     context.Context
	end     context.CancelFunc
	running sync.WaitGroup
	ticking sync.WaitGroup

	ticks                                        int
	scrub, archive, copies, memory, log, reclaim atomic.Bool // the chore is running
}

// In ticks.
const (
	mergeLookTicks   = 600 // data that nobody writes to also grows old enough to be sealed
	archiveLookTicks = int(archiveLook / budget.Tick)
	scrubTicksMax    = 60
)

func (e *Engine) startUpkeep() {
	u := &e.upkeep
	u.ctx, u.end = context.WithCancel(context.Background())
	if e.opts.Budget != nil {
		e.member.e = e
		e.opts.Budget.Join(&e.member)
		return
	}
	u.ticking.Go(func() {
		tick := time.NewTicker(budget.Tick)
		defer tick.Stop()
		for {
			e.lookAtRoom()
			e.shrinkHeads()
			e.startChores()
			select {
			case <-u.ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
}

// stopUpkeep starts no more chores, and tells those that run to end.
func (e *Engine) stopUpkeep() {
	if u := &e.upkeep; u.end != nil {
		if e.opts.Budget != nil {
			e.opts.Budget.Leave(&e.member)
		}
		u.end()
		u.ticking.Wait()
	}
}

// startChores starts those that are due at a tick. It does not wait.
func (e *Engine) startChores() {
	u, o := &e.upkeep, &e.opts
	if isClosed(e.ended) {
		return
	}
	u.start(&u.log, e.watchLog)
	if (u.ticks+1)%lookTicks(o.SealAfter, mergeLookTicks) == 0 {
		e.merges.wake()
	}
	if u.ticks%reclaimTicks == 0 && (e.diskTight() || e.rewrites.fullAt.Load() != 0) {
		u.start(&u.reclaim, e.reclaim)
	}
	scrubTicks := 1
	if o.Budget != nil {
		scrubTicks = int(min(max(o.ScrubEvery/1000/budget.Tick, 1), scrubTicksMax))
	}
	if o.ScrubEvery > 0 && u.ticks%scrubTicks == 0 {
		u.start(&u.scrub, e.scrub.catchUp)
	}
	if o.Archive != nil && u.ticks%lookTicks(min(o.EraseWithin, o.ArchiveAfter, o.ArchiveKeep), archiveLookTicks) == 0 {
		u.start(&u.archive, e.archive.catchUp)
	}
	if o.Archive != nil && o.ArchiveLocal > 0 &&
		slices.ContainsFunc(e.segments.current.Load().pages, func(o *openSegment) bool { return o.copy != nil }) {
		u.start(&u.copies, e.archive.makeRoom)
	}
	u.ticks++
}

// lookTicks returns how often to look for work that is due after a duration.
func lookTicks(after time.Duration, most int) int {
	return int(min(max(after/20/budget.Tick, 1), time.Duration(most)))
}

func (u *upkeep) start(running *atomic.Bool, chore func(context.Context)) {
	if !running.Swap(true) {
		u.running.Go(func() {
			defer running.Store(false)
			chore(u.ctx)
		})
	}
}

// turn is budget.Node.Turn. A store without a budget never waits.
func (o *Options) turn(ctx context.Context, k budget.Kind) (release func(), ok bool) {
	if o.Budget == nil {
		return func() {}, true
	}
	return o.Budget.Turn(ctx, k)
}
