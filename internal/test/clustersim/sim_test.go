package clustersim

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

func setting(t *testing.T, name string, otherwise uint64) uint64 {
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		t.Fatalf("%s=%q: %v", name, s, err)
	}
	return n
}

// TestCluster runs PARLEY_SEEDS seeds from PARLEY_FIRST_SEED on, or PARLEY_SEED alone with a trace.
func TestCluster(t *testing.T) {
	// A fixed heap saves a third of the time, which otherwise goes to page faults.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(runtime.GOMAXPROCS(0)) * 100 << 20))
	runtime.MemProfileRate = 0 // sampling takes 3 % of the time
	first, seeds := setting(t, "PARLEY_FIRST_SEED", 1), setting(t, "PARLEY_SEEDS", testenv.Depth[uint64](10, 150, 2000))
	var trace io.Writer
	if seed := setting(t, "PARLEY_SEED", 0); seed != 0 {
		first, seeds, trace = seed, 1, os.Stdout
	}
	var (
		mu      sync.Mutex
		taken   atomic.Uint64
		workers sync.WaitGroup
	)
	sum := make(Counts)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := taken.Add(1); i <= seeds && !t.Failed(); i = taken.Add(1) {
				counts, err := Run(first+i-1, trace)
				if err != nil {
					t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/clustersim -run TestCluster", err, first+i-1)
				}
				mu.Lock()
				for what, n := range counts {
					sum[what] += n
				}
				mu.Unlock()
				if i%1000 == 0 {
					t.Logf("%d seeds", i)
				}
			}
		})
	}
	if workers.Wait(); t.Failed() {
		return
	}
	var report strings.Builder
	for _, what := range slices.Sorted(maps.Keys(sum)) {
		fmt.Fprintf(&report, "\n%10d  %s", sum[what], what)
	}
	t.Logf("%d seeds from %d on, no violation%s", seeds, first, &report)
	if seeds < 150 {
		return
	}
	expected := []string{
		"sends acknowledged", "sends acknowledged again", "sends with an unknown outcome", "confirmed reads", "merges", "rows loaded",
		"needs a snapshot: behind", "needs a snapshot: damaged", "kills during a snapshot install", "starts as a suspect", "rules upgrades",
		"erased messages found on no disk", "injected divergences that stopped the replica", "unknown commands that stopped a follower",
		"splits of a child", "kills during a split", "snapshots from after a split",
		"fault: store lost during a split", "replicas deleted", "redirects",
		"sends refused as foreign", "syncs of several shards", "syncs with a silent shard", "syncs that skip a shard", "calls between shards",
		"expiry without a majority of clocks", "confirmed jumps after which all messages expired", "repairs of the time",
		"members added after a split", "erased messages found on no disk, with several shards",
		"fault: disk lost after a restart", "broken links with several shards", "changes settled with lease holders", "reads under a lease",
		"members that began to rest", "members that rested without another", "members woken during faults without clients",
		"reads that woke no group",
		"users erased", "users erased from several shards", "erasures of a user interrupted", "sends during the erasure of their author",
	}
	for s, name := range stepNames {
		if seeds >= 20000 || (seeds >= 2000 && step(s) < stepReleasing) { // about one seed in 2,000 reaches the last two
			expected = append(expected, "ambush: disk lost after "+name)
			if step(s) != stepDeleted { // the move is over by then
				expected = append(expected, "ambush: restart after "+name)
			}
		}
	}
	if seeds >= 2000 {
		expected = append(expected, "restarts during a jump of all clocks", "IDs inherited after a missed split")
		expected = append(expected, repairEvents()...)
	}
	for _, d := range disturbances {
		if seeds >= 1000 {
			expected = append(expected, "at rest: "+d.name)
		}
	}
	for _, f := range faults {
		expected = append(expected, "fault: "+f.name)
	}
	missed := t.Errorf
	if first != 1 { // other seeds can miss a rare event by chance
		missed = t.Logf
	}
	for _, what := range expected {
		if sum[what] == 0 {
			missed("no seed had: %s", what)
		}
	}
}

func TestSeedsRepeat(t *testing.T) {
	numbered := regexp.MustCompile(`catalogue/\d+`) // Pebble's goroutines race for file numbers
	lines := func(trace string) []string {
		return strings.Split(numbered.ReplaceAllString(trace, "catalogue/N"), "\n")
	}
	for seed := range testenv.Depth[uint64](2, 4, 200) {
		var runs [2]bytes.Buffer
		for i := range runs {
			counts, err := Run(seed, &runs[i])
			fmt.Fprintln(&runs[i], counts, err)
		}
		a, b := lines(runs[0].String()), lines(runs[1].String())
		for i := range min(len(a), len(b)) {
			if a[i] != b[i] {
				t.Fatalf("seed %d went two ways at line %d:\n%s\n%s", seed, i+1, a[i], b[i])
			}
		}
	}
}
