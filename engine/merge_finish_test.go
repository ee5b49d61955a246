package engine

import (
	"errors"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/segment"
)

func createsMergedSegment(op errorfs.Op) bool {
	first, last, ok := segment.ParseFileName(path.Base(op.Path))
	return op.Kind == errorfs.OpCreate && ok && first != last
}

func TestMergesOfShortRuns(t *testing.T) {
	const runs = 2*mergeWidth + 1
	for name, c := range map[string]struct {
		embedded bool
		takes    time.Duration
		want     int
	}{
		"Close finishes a short merge":  {true, closeWait / 2, 3},
		"Open finishes an overdue one":  {true, 2 * closeWait, mergeWidth + 2},
		"a server waits for none of it": {false, closeWait / 2, runs},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				fs := hooked(vfs.NewMem(), func(op errorfs.Op) error {
					if createsMergedSegment(op) {
						time.Sleep(c.takes)
					}
					return nil
				})
				for n := range parley.Number(runs) {
					e := open(t, fs, testDir, Plain{}, Options{embedded: c.embedded})
					send(t, e, room(1), 1, n+1, "x")
					closeEngine(t, e)
				}
				e := open(t, fs, testDir, Plain{}, Options{Manual: true})
				defer closeEngine(t, e)
				if got, text := len(e.segments.current.Load().all), bodies(t, e, room(1)); got != c.want || strings.Count(text, "x") != runs {
					t.Errorf("got %d segments with %q, want %d with %d messages", got, text, c.want, runs)
				}
			})
		})
	}
}

// beforeMerge opens an embedded store whose Close flushes, merges and removes log files.
func beforeMerge(t *testing.T, fs vfs.FS) *Engine {
	e := open(t, fs, testDir, Plain{}, Options{embedded: true, SealEvery: 36_500 * day})
	for n := range parley.Number(mergeWidth) {
		if err := e.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		send(t, e, room(1), 1, n+1, strings.Repeat("x", 15<<10))
	}
	return e
}

func TestPowerCutsWhileCloseMerges(t *testing.T) {
	strict.Test(t)
	var mu sync.Mutex
	var cuts []*vfs.MemFS
	disk, closing := vfs.NewCrashableMem(), false
	e := beforeMerge(t, hooked(disk, func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if closing && changesDisk(op) {
			for _, kept := range []int{0, 50, 100} {
				cuts = append(cuts, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: rand.New(rand.NewPCG(1, uint64(len(cuts))))}))
			}
		}
		return nil
	}))
	want := bodies(t, e, room(1))
	mu.Lock()
	closing = true
	mu.Unlock()
	closeEngine(t, e)
	if got := e.stats.merges.Load(); got != 1 {
		t.Fatalf("%d merges, want 1", got)
	}
	for i, cut := range append(cuts, disk.CrashClone(vfs.CrashCloneCfg{})) {
		e := open(t, cut, testDir, Plain{}, Options{Manual: true})
		if bodies(t, e, room(1)) != want {
			t.Errorf("power cut %d changed the messages", i)
		}
		closeEngine(t, e)
	}
}

func TestCloseReportsItsFailedMerge(t *testing.T) {
	e := beforeMerge(t, hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if createsMergedSegment(op) {
			return errorfs.ErrInjected
		}
		return nil
	}))
	if err := e.Close(); !errors.Is(err, errorfs.ErrInjected) {
		t.Errorf("got %v, want the merge's error", err)
	}
}

func TestLaggingFlushesDoNotStarveMerges(t *testing.T) {
	for segments, want := range map[int]bool{debtMax - mergeWidth: true, debtMax: false} {
		x := newThrottled()
		x.now.segments = segments
		x.run(time.Second, 2, 100, 0)
		if p := (pacer{m: &merger{throttle: x.throttle, flushesLag: func() bool { return true }}}); p.yields() != want {
			t.Errorf("with a debt of %d segments, yields is not %v", segments, want)
		}
	}
}

func TestUrgentMergesOfAnEmbeddedStoreDoNotRest(t *testing.T) {
	for now, want := range map[activity]bool{
		{room: true}: true, {room: false}: false, {room: true, erasing: true}: false, {room: true, segments: debtMax}: false,
	} {
		x := newThrottled()
		x.now = now
		x.run(time.Second, 0.1, 100, 0)
		if p := (pacer{m: &merger{throttle: x.throttle, segmentStore: &segmentStore{opts: &Options{embedded: true}}}}); p.spreads() != want {
			t.Errorf("with %+v, spreads is not %v", now, want)
		}
	}
}
