package clustersim

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// TestSelfRepair runs PARLEY_SEEDS of the seeds that have self-repair, which are a tenth of TestCluster's.
func TestSelfRepair(t *testing.T) {
	first, seeds := setting(t, "PARLEY_FIRST_SEED", 10)/repairEvery, setting(t, "PARLEY_SEEDS", testenv.Depth[uint64](1, 4, 200))
	var (
		mu      sync.Mutex
		taken   atomic.Uint64
		workers sync.WaitGroup
	)
	sum := make(Counts)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := taken.Add(1); i <= seeds && !t.Failed(); i = taken.Add(1) {
				seed := (first+i-1)*repairEvery + repairSeed
				counts, err := Run(seed, nil)
				if err != nil {
					t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/clustersim -run TestCluster", err, seed)
				}
				mu.Lock()
				for what, n := range counts {
					sum[what] += n
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	for _, what := range repairEvents() {
		if t.Logf("%10d  %s", sum[what], what); sum[what] == 0 && seeds >= 200 && !t.Failed() {
			t.Errorf("no seed had: %s", what)
		}
	}
}
