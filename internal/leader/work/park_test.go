package work

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/wire"
)

// rig is a pool whose commits and confirmations wait for the test.
type rig struct {
	*Pool
	t             *testing.T
	committed     chan struct{}
	started, done atomic.Int64 // changes

	mu       sync.Mutex // guards below
	confirms []func(error)
	replies  []*wire.ServerMessage
}

// smallServer has room for 256 jobs that wait for a commit.
const smallServer, parkedMax = 256 << 20, 256

func withRig(t *testing.T, replicated bool, f func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, committed: make(chan struct{})}
		var l Leadership
		if replicated {
			l = r
		}
		o := Options{Workers: 8, QueueMax: 128, UserQueueMax: 128, Memory: smallServer, Parking: NewParking(smallServer)}
		r.Pool = NewPool(NewReplier(r, l, slog.Default()), o)
		defer func() {
			r.Close(func() {})
			q := &r.queue
			if used := o.Parking.used.Load(); used != 0 || len(r.shares)+q.workers+q.busy+q.parked+q.held+len(q.unconfirmed) != 0 {
				t.Errorf("%d bytes, %d users and %d workers are left", used, len(r.shares), q.workers)
			}
		}()
		f(r)
	})
}

func (r *rig) Flush() {}

func (r *rig) Reply(_ wire.SessionID, m *wire.ServerMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replies = append(r.replies, m)
}

func (r *rig) Confirm(f func(error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirms = append(r.confirms, f)
}

func (r *rig) Wait(context.Context) error { return errors.New("a second confirmation") }

// endRound answers the calls of Confirm so far.
func (r *rig) endRound(err error) {
	r.mu.Lock()
	confirms := r.confirms
	r.confirms = nil
	r.mu.Unlock()
	for _, f := range confirms {
		f(err)
	}
	synctest.Wait()
}

func user(n int) parley.Identity { return parley.Identity{User: parley.UserID{byte(n >> 8), byte(n)}} }

func (r *rig) awaitCommit(ctx context.Context) {
	defer yield.Park(ctx, yield.Commit).Resume()
	select {
	case <-r.committed:
	case <-ctx.Done():
	}
}

func (r *rig) commit() {
	close(r.committed)
	synctest.Wait()
}

func (r *rig) change(u int) error {
	defer synctest.Wait()
	return r.Go(user(u), func(ctx context.Context) {
		r.started.Add(1)
		r.awaitCommit(ctx)
		r.done.Add(1)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// reads reports whether a job that waits for nothing runs at once.
func (r *rig) reads(u int) bool {
	var ran atomic.Bool
	r.must(r.Go(user(u), func(context.Context) { ran.Store(true) }))
	synctest.Wait()
	return ran.Load()
}

func TestChangesShareACommitAndLetReadsPass(t *testing.T) {
	withRig(t, false, func(r *rig) {
		for i := range 100 {
			r.must(r.change(i % 10))
		}
		if r.started.Load() != 100 || !r.reads(0) || !r.reads(99) || r.Len() != 0 {
			r.t.Fatalf("%d of 100 changes are in flight, or a read waits for them", r.started.Load())
		}
		if r.commit(); r.done.Load() != 100 {
			r.t.Fatalf("%d changes have ended", r.done.Load())
		}
	})
}

func TestParkedJobsAreBounded(t *testing.T) {
	withRig(t, false, func(r *rig) {
		accepted := 0
		for accepted < 1000 && r.change(accepted) == nil {
			accepted++
		}
		if r.started.Load() != parkedMax+8 || accepted != parkedMax+8+r.queueMax() || !r.Overload.Raised() {
			r.t.Fatalf("%d jobs were accepted, and %d have started", accepted, r.started.Load())
		}
		ended, cancel := context.WithCancel(r.t.Context())
		cancel()
		if r.AwaitTurn(ended) == nil {
			r.t.Error("a login passed the full queue")
		}
		if r.commit(); r.done.Load() != int64(accepted) {
			r.t.Fatalf("%d of %d changes have ended", r.done.Load(), accepted)
		}
	})
}

func TestFewUsersCannotTakeAllParkedPlaces(t *testing.T) {
	withRig(t, false, func(r *rig) {
		accepted := 0
		for u := range 12 {
			for range 100 {
				if r.change(u) == nil {
					accepted++
				}
			}
			if u == 0 && r.started.Load() != userStartedMax {
				r.t.Fatalf("one user has %d changes in flight", r.started.Load())
			}
		}
		before := r.started.Load()
		if held := accepted - int(before); held > r.queue.asideMax+r.queueMax() {
			r.t.Fatalf("%d jobs are held", held)
		}
		r.must(r.change(100))
		if r.started.Load() != before+1 || !r.reads(100) {
			r.t.Fatalf("a quiet user waits behind %d changes of 12 others", before)
		}
		if r.commit(); r.done.Load() != int64(accepted+1) {
			r.t.Fatalf("%d of %d changes have ended", r.done.Load(), accepted+1)
		}
	})
}

func TestAUsersHeldJobsStartInOrder(t *testing.T) {
	withRig(t, false, func(r *rig) {
		r.opts.UserWorkers = 1
		var order []int
		for i := range 100 {
			r.must(r.Go(user(1), func(ctx context.Context) {
				order = append(order, i)
				r.awaitCommit(ctx)
			}))
		}
		synctest.Wait()
		if r.commit(); len(order) != 100 || !slices.IsSorted(order) {
			r.t.Fatalf("the jobs started in the order %v", order)
		}
	})
}

func TestParkedJobResumesWhileAllWorkersWaitForItsLock(t *testing.T) {
	withRig(t, false, func(r *rig) {
		unlocked := make(chan struct{})
		r.must(r.Go(user(100), func(ctx context.Context) {
			r.awaitCommit(ctx)
			close(unlocked)
		}))
		for u := range 20 {
			r.must(r.Go(user(u), func(context.Context) { <-unlocked; r.done.Add(1) }))
		}
		synctest.Wait()
		if r.commit(); r.done.Load() != 20 {
			r.t.Fatalf("%d jobs got the lock", r.done.Load())
		}
	})
}

func TestNoJobStartsWhileTooManyHaveResumed(t *testing.T) {
	withRig(t, false, func(r *rig) {
		end := make(chan struct{})
		defer close(end)
		for u := range 20 {
			r.must(r.Go(user(u), func(ctx context.Context) { r.awaitCommit(ctx); <-end }))
		}
		synctest.Wait()
		r.commit()
		r.must(r.change(100))
		for left := 20; left >= 8; left-- {
			if r.started.Load() != 0 {
				r.t.Fatalf("a job started beside %d others", left)
			}
			end <- struct{}{}
			synctest.Wait()
		}
		if r.started.Load() != 1 {
			r.t.Fatal("no job started on a free worker")
		}
	})
}

func TestWaitsThatOverlapOrOutliveTheirJob(t *testing.T) {
	withRig(t, false, func(r *rig) {
		var kept context.Context
		r.must(r.Go(user(1), func(ctx context.Context) {
			kept = ctx
			first, second := yield.Park(ctx, yield.Commit), yield.Park(ctx, yield.Call)
			first.Resume()
			go func() { <-r.committed; second.Resume() }()
		}))
		synctest.Wait()
		yield.Park(kept, yield.Call).Resume()
		r.commit() // withRig checks the counts
	})
}

func TestCloseEndsParkedAndHeldJobs(t *testing.T) {
	withRig(t, false, func(r *rig) {
		for i := range 200 {
			r.must(r.change(i % 2))
		}
		r.Close(func() {})
		if r.done.Load() != 200 || !errors.Is(r.change(0), parley.Stopping) {
			r.t.Fatalf("%d changes have ended, or another was accepted", r.done.Load())
		}
	})
}

func TestQueueTakesWhatTheWorkersHaveJustShownThatTheyCanDo(t *testing.T) {
	for _, c := range []struct {
		done int
		ago  time.Duration
		want int
	}{{0, 0, 170}, {500, time.Second, 500}, {500, tallyWindow * 3 / 2, 250}, {500, 2 * tallyWindow, 170}, {2000, 0, 1024}} {
		withRig(t, false, func(r *rig) {
			for range c.done {
				r.reads(1)
			}
			time.Sleep(c.ago)
			defer r.commit()
			for u := 0; u < 2000 && r.Go(user(u), func(context.Context) { <-r.committed }) == nil; u++ {
				synctest.Wait()
			}
			if r.Len() != c.want {
				r.t.Errorf("%v after %d jobs, the queue took %d, want %d", c.ago, c.done, r.Len(), c.want)
			}
		})
	}
}

// submitReads submits reads until one is refused, or n are accepted.
func (r *rig) submitReads(n int) (accepted int) {
	defer synctest.Wait()
	for accepted < n && r.Submit(1, user(accepted), &wire.Request{Id: 1}, func(ctx context.Context, _ *Job) (*wire.ServerMessage, error) {
		r.started.Add(1)
		return Done(r.Pool.replies.Confirm(ctx))
	}) == nil {
		accepted++
	}
	return accepted
}

func TestUnconfirmedReadsOccupyNoWorker(t *testing.T) {
	withRig(t, true, func(r *rig) {
		r.submitReads(200)
		if r.started.Load() != 0 || r.queue.workers != 0 || !r.reads(1) {
			r.t.Fatalf("%d reads have started without a majority, and %d workers wait", r.started.Load(), r.queue.workers)
		}
		accepted := 200 + r.submitReads(1000)
		if accepted != r.queue.asideMax+r.queueMax()+8 {
			r.t.Fatalf("%d reads wait for a majority", accepted)
		}
		r.endRound(nil)
		if len(r.replies) != accepted || slices.ContainsFunc(r.replies, func(m *wire.ServerMessage) bool { return m.Done == nil }) {
			r.t.Fatalf("one round trip answered %d of %d reads, or some failed", len(r.replies), accepted)
		}
	})
}

func TestUnconfirmedReadsNeverRun(t *testing.T) {
	for name, end := range map[string]func(*rig){
		"deposed": func(r *rig) { r.endRound(parley.Unavailable) },
		"closed":  func(r *rig) { r.Close(func() {}) },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, true, func(r *rig) {
				r.submitReads(50)
				end(r)
				r.endRound(parley.Unavailable)
				if r.started.Load() != 0 || len(r.replies) != 0 || r.Pool.replies.Refused.Load() != 50 {
					r.t.Fatalf("%d reads ran, %d were answered and %d refused", r.started.Load(), len(r.replies), r.Pool.replies.Refused.Load())
				}
			})
		})
	}
}

func TestReactionsOfAUserReachTheLogInOrder(t *testing.T) {
	withRig(t, false, func(r *rig) {
		defer r.commit()
		appended := make(chan struct{})
		react := func(ctx context.Context, _ *Job) (*wire.ServerMessage, error) {
			r.started.Add(1)
			<-appended
			r.awaitCommit(ctx)
			return Done(nil)
		}
		for range 3 {
			r.must(r.Submit(1, user(0), &wire.Request{Id: 1, React: &wire.React{}}, react))
		}
		for want := 1; want <= 3; want++ {
			if synctest.Wait(); int(r.started.Load()) != want {
				r.t.Errorf("%d reactions have started after %d appends", r.started.Load(), want-1)
			}
			appended <- struct{}{}
		}
	})
}
