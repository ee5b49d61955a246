package fair

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestReserveIsForCallersWhoHoldLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Places[int]
		limit, got := WithReserve(16, 3), make([]int, 4)
		for caller := range got {
			for p.Take(caller, limit) {
				got[caller]++
			}
		}
		if want := []int{16, 3, 1, 0}; !slices.Equal(got, want) || p.Used() != 20 {
			t.Fatalf("the callers hold %v, and %d in all; want %v", got, p.Used(), want)
		}
		closed := make(chan struct{})
		go func() { p.Close(); close(closed) }()
		for caller, n := range got {
			for range n {
				synctest.Wait()
				select {
				case <-closed:
					t.Fatal("Close returned while a place was taken")
				default:
				}
				p.Release(caller)
			}
		}
		<-closed
		if p.Take(0, limit) || len(p.held) != 0 {
			t.Errorf("after Close, the callers hold %v", p.held)
		}
	})
}

func TestCallersWaitOnlyBehindThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queues[string]
		entered := make(chan bool, 2)
		q.Enter(t.Context(), "ann", 1)
		impatient, giveUp := context.WithCancel(t.Context())
		go func() { entered <- q.Enter(impatient, "ann", 1) }()
		go func() { entered <- q.Enter(t.Context(), "ann", 1) }()
		synctest.Wait()
		if len(entered) != 0 || !q.Enter(t.Context(), "bob", 1) {
			t.Fatal("Ann did not wait, or Bob did not get in")
		}
		giveUp()
		if <-entered {
			t.Fatal("a canceled request got in")
		}
		q.Leave("ann")
		if !<-entered {
			t.Fatal("the waiting request did not get in")
		}
		q.Leave("ann")
		q.Leave("bob")
		if len(q.queues) != 0 {
			t.Errorf("%d callers are remembered", len(q.queues))
		}
	})
}
