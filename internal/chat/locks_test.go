package chat

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/test/testenv"
)

type parkCounter struct{ parked atomic.Int64 }

func (p *parkCounter) Park(yield.Cost) bool { return p.parked.Add(1) > 0 }
func (p *parkCounter) Unpark()              { p.parked.Add(-1) }

func TestOnlyTheSameIDWaitsAndGivesUpItsWorker(t *testing.T) {
	var (
		locks   idLocks
		p       parkCounter
		waiters sync.WaitGroup
	)
	ctx := context.WithValue(t.Context(), yield.ParkerKey{}, &p)
	unlock := locks.lock(ctx, [16]byte{1})
	locks.lock(ctx, [16]byte{2})() // it has the same last byte
	waiters.Go(func() { locks.lock(ctx, [16]byte{1})() })
	waiters.Go(func() { locks.share(ctx, [16]byte{1})() })
	testenv.Eventually(t, "two parked requests", func() bool { return p.parked.Load() == 2 })
	unlock()
	waiters.Wait()
	if p.parked.Load() != 0 || len(locks.locks) != 0 {
		t.Fatalf("%d requests are parked, and %d locks are left", p.parked.Load(), len(locks.locks))
	}
}

func TestOthersPassTheFenceWhileAnErasureWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var x fence
		var barred atomic.Bool
		erased, committed := []parley.UserID{{1}}, make(chan struct{})
		go func() { _ = x.pass(erased, func() error { <-committed; return nil }) }()
		synctest.Wait()
		go func() { x.bar(erased[0], time.Now()); barred.Store(true) }()
		synctest.Wait()
		nothing := func() error { return nil }
		if barred.Load() || x.pass([]parley.UserID{{2}}, nothing) != nil || !errors.Is(x.pass(erased, nothing), errErased) {
			t.Error("the erasure must wait for the request in flight, and stop only its own user")
		}
		close(committed)
		if synctest.Wait(); !barred.Load() {
			t.Error("the erasure still waits")
		}
	})
}
