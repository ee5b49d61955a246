package yield

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAllWorkWaitsForOnePauseInEachSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := make(chan struct{})
		g := gate{door: make(chan struct{}, 1), pause: func() { <-idle }}
		g.busy.Store(true)
		for range 2 {
			var pieces atomic.Int32
			for range 100 {
				go func() {
					g.turn()
					pieces.Add(1)
				}()
			}
			synctest.Wait()
			if n := pieces.Load(); n != 0 {
				t.Fatalf("%d pieces ran while the process was busy", n)
			}
			idle <- struct{}{}
			synctest.Wait()
			if n := pieces.Load(); n != 100 {
				t.Fatalf("%d of 100 pieces ran in an idle process", n)
			}
			time.Sleep(slice)
		}
	})
}

func TestAQuietProcessPausesRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pauses := 0
		g := gate{door: make(chan struct{}, 1), pause: func() { pauses++ }}
		g.busy.Store(true)
		for _, every := range []time.Duration{slice, quietSlice} {
			pauses = 0
			for range quietAfter / slice {
				g.turn()
				time.Sleep(slice)
			}
			if want := int(quietAfter / every); pauses != want {
				t.Errorf("%d pauses, want %d", pauses, want)
			}
		}
	})
}

func TestPauseLetsAReadableConnectionGoFirst(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	// The runtime's monitor thread can take an event and then lose its core, so single rounds may be late.
	const rounds = 40
	late := 0
	for range rounds {
		link, err := newBell()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = link.out.Close() })
		var calls atomic.Int32
		waiting, done := make(chan struct{}), make(chan error)
		go func() {
			done <- link.in.Read(func(uintptr) bool {
				if calls.Add(1) > 1 {
					return true
				}
				close(waiting)
				return false
			})
		}()
		<-waiting
		if _, err := link.out.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		pause()
		pause() // one poll wakes its goroutines in any order
		if calls.Load() < 2 {
			late++
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	if late > rounds/2 {
		t.Errorf("bulk work went first in %d of %d rounds", late, rounds)
	}
}
