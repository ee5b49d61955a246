package placement

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fake is a cluster whose steps take effect at once, except that a node joins when it is next observed.
type fake struct {
	values.Table
	mu     sync.Mutex
	nodes  []Node
	shards []State
	stored sync.Map // the table
	fewest int      // voters that a shard has had
	unled  shard.ID // a shard without a leader; 0 for none
}

// newFake returns one shard on the first three nodes. Each node is "ZONE" or "ZONE/REGION".
func newFake(nodes ...string) *fake {
	f := &fake{shards: []State{{Shard: Shard{shard.Range{To: 256}, []string{"n0", "n1", "n2"}}}}, fewest: 3}
	for i, n := range nodes {
		zone, region, _ := strings.Cut(n, "/")
		f.nodes = append(f.nodes, Node{Address: fmt.Sprint("n", i), Zone: zone, Region: region})
	}
	return f
}

func (f *fake) Get(key string) ([]byte, error) {
	stored, _ := f.stored.Load(key)
	value, _ := stored.([]byte)
	return value, nil
}

func (f *fake) Confirm() error { return nil }

// Map is outdated, unless a shard has no leader that could report its range.
func (f *fake) Map() shard.Map {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unled != 0 && f.index(f.unled) >= 0 {
		return shard.NewMap(256, f.unled)
	}
	return shard.NewMap(256)
}

func (f *fake) Set(changes ...values.Value) error {
	for _, v := range changes {
		f.stored.Store(v.Key, v.Value)
	}
	return nil
}

func (f *fake) index(id shard.ID) int {
	return slices.IndexFunc(f.shards, func(s State) bool { return s.From == id })
}

func (f *fake) State(_ context.Context, id shard.ID) (State, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if (id != 0 && id == f.unled) || f.index(id) < 0 { // a planned shard may not exist yet
		return State{}, errors.New("no leader")
	}
	s := f.shards[f.index(id)]
	if len(s.Joining) > 0 {
		f.shards[f.index(id)] = s.after(Step{Action: Add, Node: s.Joining[0]})[0]
	}
	return s, nil
}

func (f *fake) Observe(ctx context.Context, _ []string) Observation {
	o := Observation{Machines: map[string]Machine{}, Shards: States(f.Map(), func(id shard.ID) (State, error) { return f.State(ctx, id) })}
	for _, n := range f.nodes {
		o.Machines[n.Address] = Machine{Zone: n.Zone, Region: n.Region, Started: 1}
	}
	return o
}

func (f *fake) Do(_ context.Context, step Step, _ int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := f.index(step.Shard)
	switch s := f.shards[i]; {
	case step.Action == Add && !slices.Contains(s.Replicas, step.Node):
		f.shards[i].Joining = []string{step.Node}
	case step.Action == Split && (!s.Has(step.At) || len(s.Joining) > 0):
		return errors.New("cannot split")
	default:
		f.shards = slices.Replace(f.shards, i, i+1, s.after(step)...)
		f.fewest = min(f.fewest, len(f.shards[i].Replicas))
	}
	return nil
}

func (f *fake) start(t *testing.T, shards int) *Controller {
	o := Options{Cluster: f, Table: f, Incarnation: 1, Shards: shards, Logger: slog.New(slog.DiscardHandler)}
	for _, n := range f.nodes {
		o.Peers = append(o.Peers, n.Address)
	}
	c := Start(o)
	t.Cleanup(c.Close)
	<-c.loaded
	return c
}

func finish(t *testing.T, c *Controller, change *Change) *Layout {
	t.Helper()
	l := new(Layout)
	testenv.Eventually(t, "the change is complete", func() bool {
		r, err := c.Request(t.Context(), change)
		if err != nil {
			t.Fatal(err)
		}
		change = nil
		l.Nodes, l.Shards = r.Nodes, nil
		for _, s := range r.Shards {
			l.Shards = append(l.Shards, s.Shard)
		}
		return !r.Pending
	})
	return l
}

func checkSpread(t *testing.T, l *Layout, replicasMax, leadersMax int64) {
	t.Helper()
	partitions := func(s *Shard) int64 { return int64(size(s.Range)) }
	holds, leads := l.loads(partitions, NodesMax), l.loads(partitions, 1)
	for _, n := range l.Nodes {
		if holds[n.Address] > replicasMax || leads[n.Address] > leadersMax {
			t.Errorf("%s has too much: %v", n.Address, l.Shards)
		}
	}
	for i, s := range l.Shards {
		for _, address := range s.Replicas {
			if len(s.Replicas) != 3 || l.inZone(&l.Shards[i], l.node(address).Zone, address) > 0 {
				t.Errorf("%v is not in three zones", s)
			}
		}
	}
}

func TestNewClusterAndDrain(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("a", "a", "b", "b", "c", "c")
		c := f.start(t, 4)
		l := finish(t, c, nil)
		checkSpread(t, l, 128, 64)
		if len(l.Shards) != 4 {
			t.Fatal(l.Shards)
		}
		l = finish(t, c, &Change{Drain: "n0"})
		checkSpread(t, l, 256, 128)
		if len(l.Holds("n0")) > 0 {
			t.Error(l.Shards)
		}
		l = finish(t, c, &Change{Remove: "n0"})
		if len(l.Nodes) != 5 || f.fewest < 3 {
			t.Error(l.Nodes, f.fewest)
		}
	})
}

// slowSplits is a cluster whose followers need some seconds to open the child of a split.
type slowSplits struct {
	*fake
	opened sync.Map // the time for each shard.ID
}

func (f *slowSplits) State(ctx context.Context, id shard.ID) (State, error) {
	s, err := f.fake.State(ctx, id)
	if at, _ := f.opened.LoadOrStore(id, time.Now().Add(3*time.Second)); err == nil && id != 0 && time.Now().Before(at.(time.Time)) {
		s.Down = s.Replicas[2:]
	}
	return s, err
}

func TestNewClusterSpreadsItsLeaders(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := &slowSplits{fake: newFake("a", "b", "c")}
		o := Options{Cluster: f, Table: f, Incarnation: 1, Shards: 4, Peers: []string{"n0", "n1", "n2"}, Logger: slog.New(slog.DiscardHandler)}
		c := Start(o)
		t.Cleanup(c.Close)
		<-c.loaded
		leaders := map[string]int{}
		for _, s := range finish(t, c, nil).Shards {
			leaders[s.Replicas[0]]++
		}
		if len(leaders) != 3 {
			t.Errorf("the nodes lead %v shards", leaders)
		}
	})
}

func TestResumeAfterRestartsAndPause(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("", "", "", "", "", "")
		c := f.start(t, 1)
		for _, n := range f.nodes[3:] {
			finish(t, c, &Change{Add: n.Address})
		}
		grow := Change{Shards: 8, Rebalance: true, DryRun: true}
		planned, err := c.Request(t.Context(), &grow)
		if l := finish(t, c, nil); err != nil || len(planned.Steps) < 7 || len(l.Shards) != 1 {
			t.Fatal("the dry run:", planned, l, err)
		}
		grow.DryRun, grow.Pause = false, true
		if r, err := c.Request(t.Context(), &grow); err != nil || !r.Paused || !slices.Equal(r.Steps, planned.Steps) {
			t.Fatal("the pause:", r, err)
		}
		if _, err := c.Request(t.Context(), &Change{}); err != nil {
			t.Fatal(err)
		}
		for range 10 {
			time.Sleep(rand.N(20 * time.Millisecond))
			c.Close()
			c = f.start(t, 2)
		}
		l := finish(t, c, nil)
		checkSpread(t, l, 128, 64)
		if r, err := c.Request(t.Context(), &grow); err != nil || len(r.Steps) > 0 || len(l.Shards) != 8 || f.fewest < 3 {
			t.Error("repeating the change:", r, err, f.fewest)
		}
	})
}

// A voter of the parent makes its replica of the child only when it applies the split.
func TestVoterStaysUntilTheChildHasALeader(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("", "", "", "")
		f.unled = 128
		c := f.start(t, 1)
		change := &Change{Add: "n3", SplitAt: 128, Move: &Move{From: "n2", To: "n3"}, Parallel: 1}
		testenv.Eventually(t, "the move waits", func() bool {
			r, err := c.Request(t.Context(), change)
			if err != nil || !slices.Contains(r.Shards[0].Replicas, "n2") {
				t.Fatal(r, err)
			}
			change = nil
			return strings.Contains(r.Shards[0].Problem, "until shard 128 has a leader")
		})
		f.mu.Lock()
		f.unled = 0
		f.mu.Unlock()
		if l := finish(t, c, nil); !slices.Equal(l.Holds("n2"), []shard.ID{128}) {
			t.Error(l.Shards)
		}
	})
}

func TestDrainWhileAShardIsDown(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("", "", "", "")
		c := f.start(t, 1)
		finish(t, c, &Change{Add: "n3", SplitAt: 128})
		f.mu.Lock()
		f.unled = 128
		f.mu.Unlock()
		change := &Change{Drain: "n2"}
		testenv.Eventually(t, "shard 0 has left the node", func() bool {
			r, err := c.Request(t.Context(), change)
			if err != nil || r.Shards[0].Problem != "" {
				t.Fatal(r, err)
			}
			change = nil
			return !slices.Contains(r.Shards[0].Replicas, "n2")
		})
		f.mu.Lock()
		f.unled = 0
		f.mu.Unlock()
		if l := finish(t, c, nil); len(l.Holds("n2")) > 0 || len(l.Holds("n3")) != 2 {
			t.Error(l.Shards)
		}
	})
}

// A node that has missed a split gets its ID in the child from its replica of the parent.
func TestVoterStaysUntilItRunsTheChild(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("", "", "", "")
		f.shards[0].Down = []string{"n2"}
		c := f.start(t, 1)
		change := &Change{Add: "n3", SplitAt: 128, Move: &Move{From: "n2", To: "n3"}}
		testenv.Eventually(t, "the move waits", func() bool {
			r, err := c.Request(t.Context(), change)
			if err != nil || !slices.Contains(r.Shards[0].Replicas, "n2") {
				t.Fatal(r, err)
			}
			change = nil
			return strings.Contains(r.Shards[0].Problem, "until that node runs shard 128")
		})
		if l := finish(t, c, &Change{Drain: "n2"}); len(l.Holds("n2")) > 0 {
			t.Error(l.Shards)
		}
	})
}

func TestMoves(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := newFake("a/eu", "b/eu", "c/eu", "a/eu", "x/us", "y/us", "z/us", "x/asia")
		c := f.start(t, 2)
		finish(t, c, &Change{Layout: Home, LeaderRegion: new("eu"), Rebalance: true})
		l := finish(t, c, &Change{Move: &Move{Shard: 128, Region: "us"}, Rebalance: true})
		if got := slices.Sorted(slices.Values(l.Shards[1].Replicas)); fmt.Sprint(got) != "[n4 n5 n6]" {
			t.Fatal(l.Shards)
		}
		move := Move{From: "n1", To: without([]string{"n0", "n3"}, l.Shards[0].Replicas)[0]}
		for range 2 {
			l = finish(t, c, &Change{Move: &move})
			if len(l.Holds("n1")) > 0 || len(l.Holds(move.To)) != 1 {
				t.Fatal(l.Shards)
			}
		}
		for why, change := range map[string]Change{
			"cannot be joined":         {Shards: 1},
			"1 to 256 shards":          {Shards: 257},
			"no partition 256":         {SplitAt: 256},
			"no shard 5":               {Move: &Move{Shard: 5}},
			"in the region asia":       {Move: &Move{Region: "asia"}},
			"move the whole shard":     {Move: &Move{From: "n2", To: "n7"}},
			"no replica on":            {Move: &Move{From: "n4", To: "n1"}},
			"not a node that may hold": {Move: &Move{From: "n2", To: "n9"}},
			"only 2 are reachable":     {Drain: "n4"},
			"drain n2":                 {Remove: "n2"},
			"1 to 7 replicas":          {Replicas: 8, Rebalance: true},
		} {
			if _, err := c.Request(t.Context(), &change); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %v", why, err)
			}
		}
	})
}
