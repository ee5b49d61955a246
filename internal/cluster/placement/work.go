package placement

import (
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
)

// work carries out one plan.
type work struct {
	*Controller
	plan   *plan
	turns  chan struct{} // one for each shard that is changing
	asks   chan struct{} // one for each other shard that is being asked; see poll
	shards sync.WaitGroup

	complete sync.Map // has the ID of each fresh shard whose voters have all been seen running

	// splitting is held until a split's child has a leader. A split pauses its shard while the
	// nodes write and open a store, and splits at the same time would lengthen each other's pauses.
	splitting channelLock
}

// run returns when every shard is as planned, or ctx ends.
func (w *work) run(ctx context.Context) {
	for _, s := range w.observe(ctx, &w.plan.Layout).Shards {
		if s.To == 0 { // nothing is known
			s.To = w.plan.Shards[len(w.plan.Shards)-1].To
		}
		if len(s.Replicas) == 0 || len(w.plan.steps([]State{s})) > 0 || w.awaitsLeader(s, time.Now()) {
			w.shards.Go(func() { w.drive(ctx, s.Range, false) })
		}
	}
	w.shards.Wait()
}

// drive changes the first shard of a range until it is as planned. Whenever that shard turns out to
// end within the range, the rest gets a drive of its own. split says that a split has just made the shard.
func (w *work) drive(ctx context.Context, r shard.Range, split bool) {
	var last Step
	turn, pause, began := false, time.Duration(0), time.Now() // began: the last step
	yield := func() {
		if turn {
			<-w.turns
		}
		turn = false
	}
	defer yield()
	for ; ctx.Err() == nil; timing.Sleep(ctx, pause) {
		s, err := w.poll(ctx, r.From, turn)
		if m := w.opts.Cluster.Map(); err != nil && m != nil {
			s.To = m.Owner(r.From).To
		}
		if r.From < s.To && s.To < r.To {
			rest := shard.Range{From: s.To, To: r.To}
			made := last.Action == Split
			w.shards.Go(func() { w.drive(ctx, rest, made) })
			r.To, split = s.To, made
		}
		pause = min(pause+pollEvery/2, retryMax)
		if err != nil {
			yield() // it may be down for long
			continue
		}
		step, ok := w.plan.next(s)
		if !ok && w.awaitsLeader(s, began) {
			yield()
			continue
		} else if !ok {
			return
		}
		began = time.Now()
		if why := w.obstacle(ctx, s, step); why != "" {
			w.note(s.From, why)
			yield()
			continue
		}
		if split && !w.plan.Founding {
			split, pause = false, splitRest
			continue
		}
		if !turn {
			select {
			case w.turns <- struct{}{}:
				turn, pause = true, 0
			case <-ctx.Done():
			}
			continue // the state may have changed meanwhile
		}
		if step != last {
			w.opts.Logger.Info("changing a shard", "step", step.String())
			last, pause = step, 0
		}
		w.do(ctx, step) // also while a node joins: a new leader must be told the rate
	}
}

// awaitsLeader reports whether a new shard's planned leader may yet become able to lead. The voters of a split's
// child open their stores one after another, and the plan would otherwise end with the leader of the parent.
func (w *work) awaitsLeader(s State, since time.Time) bool {
	want := w.plan.Shards[w.plan.owner(s.From)].Replicas[0]
	return want != s.Replicas[0] && (w.plan.Founding || w.plan.isFresh(s.From)) && time.Since(since) < stepMax
}

// asksMax limits how many shards without a turn are asked at once. Each question costs a handshake
// with every replica, so hundreds of waiting shards would keep a slow cluster from recovering.
const asksMax = 4

func (w *work) poll(ctx context.Context, id shard.ID, turn bool) (State, error) {
	if !turn {
		select {
		case w.asks <- struct{}{}:
			defer func() { <-w.asks }()
		case <-ctx.Done():
			return State{}, ctx.Err()
		}
	}
	return w.state(ctx, id)
}

func (w *work) state(ctx context.Context, id shard.ID) (State, error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	return w.opts.Cluster.State(ctx, id)
}

func (w *work) do(ctx context.Context, step Step) {
	paced := step.Action == Split && !w.plan.Founding
	if paced {
		w.splitting.Lock()
		defer w.splitting.Unlock()
	}
	attempt, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	// A deposed leader must not follow a plan that its successor has replaced.
	err := w.opts.Table.Confirm()
	if err == nil {
		err = w.opts.Cluster.Do(attempt, step, w.plan.Rate)
	}
	if err == nil {
		w.note(step.Shard, "")
	} else if ctx.Err() == nil {
		w.note(step.Shard, err.Error())
	}
	if paced && err == nil {
		w.awaitLeader(ctx, step.At)
	}
}

// awaitLeader returns when a shard has a leader, or after askMax.
func (w *work) awaitLeader(ctx context.Context, id shard.ID) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	for ; ctx.Err() == nil; timing.Sleep(ctx, pollEvery) {
		if _, err := w.state(ctx, id); err == nil {
			return
		}
	}
}
