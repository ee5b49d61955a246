package oneshot

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestFirstStartSetsTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			mu    sync.Mutex
			timer Timer
			calls []time.Duration
		)
		began := time.Now()
		timer = New(func() {
			mu.Lock()
			defer mu.Unlock()
			timer.Stop()
			calls = append(calls, time.Since(began))
		})
		for second := range 10 {
			mu.Lock()
			timer.Start(2500 * time.Millisecond)
			if second == 4 {
				timer.Stop()
			}
			mu.Unlock()
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)

		mu.Lock()
		defer mu.Unlock()
		want := []time.Duration{2500 * time.Millisecond, 7500 * time.Millisecond, 10500 * time.Millisecond}
		if !slices.Equal(calls, want) || timer.Armed() {
			t.Errorf("called after %v, want %v; armed: %t", calls, want, timer.Armed())
		}
	})
}

func TestRestartDoesNotAllocate(t *testing.T) {
	timer := New(func() {})
	allocations := testing.AllocsPerRun(100, func() {
		timer.Start(time.Hour)
		timer.Stop()
	})
	if allocations != 0 {
		t.Errorf("%v allocations for each use", allocations)
	}
}
