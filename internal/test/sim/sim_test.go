package sim

import (
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// defaultSeeds is the number of seeds unless PARLEY_SEEDS is set.
func defaultSeeds() uint64 { return testenv.Depth[uint64](20, 40, 200) }

// TestPowerCuts cuts the power of a node whose goroutines run freely, at a random
// operation, three times a seed. PARLEY_SEED runs one seed, PARLEY_SEEDS that many from 1 on.
func TestPowerCuts(t *testing.T) {
	var mu sync.Mutex
	var sum Figures
	seeds := eachSeed(t, defaultSeeds()/2, func(seed uint64) {
		f, err := RunFree(Options{Seed: seed})
		if err != nil {
			t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/sim -run TestPowerCuts -count=20", err, seed)
		}
		mu.Lock()
		defer mu.Unlock()
		sum.Add(f)
	})
	if t.Failed() {
		return
	}
	t.Logf("%d seeds, %d cuts (%d while the node was opened, %d with records in the open head, %d with a closed head, %d above a cut), %d flushes: %d acknowledged, %d repeats, %d refusals; 0 acknowledged lost, doubled or out of order",
		seeds, sum.Cuts, sum.Opening, sum.Open, sum.Closed, sum.Below, sum.Flushes, sum.Acknowledged, sum.Repeated, sum.Refused)
	if sum.Acknowledged == 0 || sum.Below == 0 || sum.Open == 0 || sum.Closed == 0 && seeds >= 100 { // one cut of seven meets a closed head
		t.Fatal("the cuts did not land everywhere")
	}
}

// TestSimulator runs whole lives of a node in simulated time, on a disk that
// fails in every way. PARLEY_SEED runs one seed, PARLEY_SEEDS that many from 1 on.
func TestSimulator(t *testing.T) {
	var mu sync.Mutex
	var sum Figures
	seeds := eachSeed(t, defaultSeeds(), func(seed uint64) {
		f, err := Run(Options{Seed: seed})
		if err != nil {
			t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/sim -run TestSimulator", err, seed)
		}
		mu.Lock()
		defer mu.Unlock()
		sum.Add(f)
	})
	if t.Failed() {
		return
	}
	t.Logf("%d seeds, 0 failures: nothing acknowledged was lost, doubled or out of order\n%v", seeds, sum)
	if seeds < 40 {
		return
	}
	for what, n := range map[string]int{
		"acknowledged": sum.Acknowledged, "repeated": sum.Repeated, "cuts of the power": sum.Cuts, "cuts while the node opens": sum.Opening,
		"cuts with a closed head": sum.Closed, "cuts below which there is something": sum.Below, "merges": int(sum.Merges),
		"loads": int(sum.Loads), "evictions": int(sum.Evictions), "kills": sum.Kills, "closings": sum.Closings,
		"failures": sum.Failed, "full disks": sum.Full, "slow syncs": sum.Slow, "flips": sum.Flips, "messages erased": sum.Erased,
	} {
		if n == 0 {
			t.Errorf("no %s in all of them", what)
		}
	}
	for _, what := range []string{
		"delivered", "duplicates", "gaps", "refused commands", "repeated commands", "commands while off", "positions saved", "files deleted",
		"texts withheld as deleted", "texts withheld as expired", "snapshots restored", "push address changes",
		"power cuts in events/", "failures in events/", "upgrades from version 7", "upgrades from version 8",
	} {
		if sum.Outbox[what] == 0 {
			t.Errorf("outbox: no %s in any seed", what)
		}
	}
	for _, what := range []string{
		"groups created", "commits", "external commits", "commits overtaken", "one-time packages claimed", "keys revoked",
		"messages", "messages refused as stale", "edits and reactions",
	} {
		if sum.Encryption[what] == 0 {
			t.Errorf("encryption: no %s in any seed", what)
		}
	}
}

// The same seed goes the same way, to the last change on the disk.
func TestSimulatorRepeats(t *testing.T) {
	for seed := range defaultSeeds() / 5 {
		var sums [2]string
		for i := range sums {
			said := newTrace()
			f, err := runOnce(Options{Seed: seed}, said)
			sums[i] = fmt.Sprint(said.sum(), f, err)
		}
		if sums[0] != sums[1] {
			t.Fatalf("seed %d went two ways:\n%s\n%s", seed, sums[0], sums[1])
		}
	}
}

// progressStep is how many seeds pass between two words on it.
const progressStep = 2000

// eachSeed runs the seeds that the environment asks for, several at once, for
// they mostly wait, and none more once one has failed.
func eachSeed(t *testing.T, short uint64, run func(seed uint64)) (seeds uint64) {
	t.Helper()
	first, last := testenv.Seeds(t, short)
	next := make(chan uint64)
	var workers sync.WaitGroup
	for range 2 * runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for seed := range next {
				run(seed)
			}
		})
	}
	for seed := first; seed <= last && !t.Failed(); seed++ {
		next <- seed
		if (seed-first+1)%progressStep == 0 {
			t.Logf("%d of %d seeds", seed-first+1, last-first+1)
		}
	}
	close(next)
	workers.Wait()
	return last - first + 1
}

func Example() {
	f, err := Run(Options{Seed: 1, Generations: 1, Steps: 20})
	fmt.Println(f.Cuts+f.Kills+f.Closings, err)
	// Output: 1 <nil>
}
