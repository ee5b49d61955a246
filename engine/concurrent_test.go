package engine

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/strict"
)

// Many write and many read, while heads are closed, written and given back
// below them. Readers see dense sequences and the right bytes at all times.
func TestReadsBesideWrites(t *testing.T) {
	strict.Test(t)
	for _, c := range []struct {
		name string
		fs   vfs.FS
		dir  string
		opts Options
		size int // of a body
	}{
		{"small heads", vfs.NewMem(), testDir, Options{HeadSize: 64 << 10}, 400},
		{"larger heads", vfs.NewMem(), testDir, Options{HeadSize: 1 << 20, HeadsMax: 2}, 3000},
		{"heads of few rows", vfs.NewMem(), testDir, Options{HeadSize: 256 << 10, HeadRowsMax: 5}, 200},
		{"few rows in memory", vfs.NewMem(), testDir, Options{HeadSize: 64 << 10, HeadRowsMax: 5, RowMemory: 1500}, 200},
		{"sealed at once", vfs.NewMem(), testDir, Options{HeadSize: 64 << 10, HeadRowsMax: 5, SealAfter: 1, SealEvery: 50 * time.Millisecond}, 200},
		{"real disk", vfs.Default, t.TempDir(), Options{HeadSize: 256 << 10}, 1000},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := open(t, c.fs, c.dir, Plain{}, c.opts)
			defer closeEngine(t, e)
			tr := newTraffic(12, 4, c.size, 8)
			stop := beside(t, e, tr)
			if err := tr.run(e, 1, 150, nil); err != nil {
				t.Error(err)
			}
			stop()
			if err := tr.check(t, e, true); err != nil {
				t.Error(err)
			}
			time.Sleep(c.opts.SealEvery) // for the end of the newest period
			if err := e.Settle(t.Context()); err != nil {
				t.Error(err)
			}
			s := e.Stats()
			if s.Flushes < 3 || (c.opts.SealAfter > 0) != (s.Pages > 0) {
				t.Errorf("stats %+v", s)
			}
			t.Logf("%d commands in %d groups, %d flushes", s.Applied, s.Groups, s.Flushes)
		})
	}
}

// beside reads, looks and closes heads until the function returned is called.
func beside(t *testing.T, e *Engine, tr *traffic) (stop func()) {
	var wg sync.WaitGroup
	quit := make(chan struct{})
	again := func() bool {
		select {
		case <-quit:
			return false
		default:
			return !t.Failed()
		}
	}
	for r := range uint64(3) {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(9, r))
			for again() {
				if err := tr.look(t, e, rng); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Millisecond) // for the writers
			}
		})
	}
	wg.Go(func() {
		for again() {
			if err := e.Checkpoint(t.Context()); err != nil {
				t.Error(err)
			}
			e.Stats()
			if _, err := e.Conversations(t.Context(), [16]byte{}); err != nil {
				t.Error(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	return func() {
		close(quit)
		wg.Wait()
	}
}
