package work

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
)

func TestTaskRunsOnlyWhenWorkIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := NewPool(NewReplier(discard{}, nil, slog.Default()), Options{}), time.Now()
		var ran []int
		pauses := []time.Duration{Idle, time.Minute, Idle, Idle, time.Second}
		p.Follow(time.Second, func() time.Duration {
			ran = append(ran, int(time.Since(began)/time.Second))
			if len(ran) == 3 {
				p.Applied() // during a round, which may have missed the command
			}
			return pauses[len(ran)-1]
		})
		for _, pause := range []time.Duration{100, 10, 100} {
			time.Sleep(pause * time.Second)
			p.Applied()
			p.Applied()
		}
		time.Sleep(1500 * time.Millisecond)
		p.Close(func() {})
		time.Sleep(time.Hour)
		if want := []int{1, 101, 111, 112, 211}; !slices.Equal(ran, want) {
			t.Errorf("the rounds began after %v seconds, want %v", ran, want)
		}
	})
}

func TestIdlePoolHasNoWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(NewReplier(discard{}, nil, slog.Default()), Options{Workers: 4, QueueMax: 8, UserQueueMax: 8})
		defer p.Close(func() {})
		for range 3 {
			var ran atomic.Int32
			release, accepted := make(chan struct{}), 0
			for p.Go(parley.Identity{User: parley.UserID{byte(accepted)}}, func(context.Context) { ran.Add(1); <-release }) == nil {
				accepted++
			}
			if synctest.Wait(); accepted != 14 || ran.Load() != 4 || p.Len() != 10 { // with the reserve
				t.Fatalf("%d jobs were accepted, %d run and %d wait", accepted, ran.Load(), p.Len())
			}
			close(release)
			time.Sleep(2 * lingerTime)
			if synctest.Wait(); ran.Load() != 14 || p.queue.workers != 0 || p.queue.jobs.jobs != nil {
				t.Fatalf("%d jobs have run, and %d workers are left", ran.Load(), p.queue.workers)
			}
		}
	})
}
