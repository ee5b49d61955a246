package placement

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// inRegions returns a cluster with a node for each word. "-" is a node without a region.
func inRegions(regions string) *fake {
	var nodes []string
	for region := range strings.FieldsSeq(regions) {
		nodes = append(nodes, "a/"+strings.Trim(region, "-"))
	}
	return newFake(nodes...)
}

func (f *fake) options(o Options) *Options {
	o.Cluster, o.Table, o.Logger, o.Incarnation = f, f, slog.New(slog.DiscardHandler), max(o.Incarnation, 1)
	o.Peers, o.Region = (&Layout{Nodes: f.nodes}).addresses(), f.nodes[0].Region
	return &o
}

func (f *fake) startWith(t *testing.T, o Options) *Controller {
	c := Start(*f.options(o))
	t.Cleanup(c.Close)
	<-c.loaded
	return c
}

// wantRegions checks the regions of each shard's replicas, and of its leader unless that is "".
func wantRegions(t *testing.T, l *Layout, shards int, regions, leader string) {
	t.Helper()
	for _, s := range l.Shards {
		got := strings.Join(l.regionsOf(s.Replicas), " ")
		if len(l.Shards) != shards || got != regions || (leader != "" && l.region(&s) != leader) {
			t.Fatalf("want %d shards in %q led from %q, got %v on %v", shards, regions, leader, l.Shards, l.Nodes)
		}
	}
}

func wantProblem(t *testing.T, c *Controller, want string) {
	t.Helper()
	r, err := c.Request(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Repair.LayoutProblem; !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Fatalf("the problem is %q, want %q", got, want)
	}
}

func TestLayoutOfANewCluster(t *testing.T) {
	for _, x := range []struct {
		nodes            string
		shards, replicas int
		leader           string
		regions, refusal string
	}{
		{"eu us ap", 4, 0, "", "ap eu us", ""},
		{"eu us ap", 4, 0, "us", "ap eu us", ""},
		{"eu us ap", 1, 0, "", "ap eu us", ""},
		{"eu us ap", 1, 0, "ap", "ap eu us", ""},
		{"eu eu eu us us us ap ap ap", 8, 0, "ap", "ap eu us", ""},
		{"eu eu us us ap", 2, 5, "us", "ap eu us", ""},
		{"eu eu eu us", 2, 0, "", "eu", ""},
		{"eu us us us", 2, 0, "", "us", ""},
		{"eu eu eu us us us", 2, 0, "us", "us", ""},
		{"eu eu us", 4, 0, "", "", "2 in eu, 1 in us"},
		{"eu eu us us", 4, 0, "", "", "2 in eu, 2 in us"},
		{"eu us -", 4, 0, "", "", "1 in no region"},
		{"eu us ap", 4, 2, "", "", "the 2 replicas"},
		{"eu eu us ap", 4, 4, "", "", "the 4 replicas"},
		{"eu eu eu us ap", 4, 5, "", "", "the 5 replicas"},
		{"eu eu eu us", 4, 0, "us", "", "must all be in us"},
		{"eu us ap", 4, 0, "EU", "", "--leader-region (EU)"},
		{"- - -", 4, 5, "", "", "--replicas (5)"},
	} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				f, o := inRegions(x.nodes), Options{Shards: x.shards, Replicas: x.replicas, LeaderRegion: x.leader}
				if err := f.options(o).CheckFounding(f.nodes); (err == nil) != (x.refusal == "") {
					t.Fatalf("founding: %v", err)
				}
				c := f.startWith(t, o) // a converted or restored cluster is not founded
				if l := finish(t, c, nil); x.refusal == "" {
					wantRegions(t, l, x.shards, x.regions, x.leader)
				}
				wantProblem(t, c, x.refusal)
			})
		})
	}
}

func TestUpgradedClusterKeepsItsPlacement(t *testing.T) {
	for _, x := range []struct{ nodes, plan, regions, problem string }{
		{"eu us ap", "", "ap eu us", "not placed as configured"},
		{"eu us ap", `{"incarnation":1}`, "ap eu us", "the layout is home"},
		{"eu eu eu us ap", `{"incarnation":1,"nodes":[{"address":"n3"},{"address":"n4"}]}`, "eu", ""},
	} {
		testenv.Simulate(t, func(t *testing.T) {
			f, o := inRegions(x.nodes), Options{Shards: 4, LeaderRegion: "us"}
			f.stored.Store(settingsKey, []byte(`{"mode":"on"}`))
			if x.plan != "" {
				f.stored.Store(planKey, []byte(x.plan))
			}
			c := f.startWith(t, o)
			time.Sleep(3 * DefaultDelay)
			wantRegions(t, finish(t, c, nil), 1, x.regions, "eu")
			wantProblem(t, c, x.problem)

			finish(t, c, &Change{Layout: Spread, LeaderRegion: new("ap"), Rebalance: true})
			c.Close()
			c = f.startWith(t, o)
			wantRegions(t, finish(t, c, &Change{Shards: 4, Rebalance: true}), 4, "ap eu us", "ap")
			wantProblem(t, c, "")
		})
	}
}

func TestRestoreKeepsTheLayoutIfItFits(t *testing.T) {
	for _, x := range []struct{ nodes, backup, flag, regions, leader string }{
		{"eu eu eu us ap", `{}`, "", "eu", "eu"},
		{"eu eu eu us ap", `{"spread":true,"leader":"us"}`, "", "ap eu us", "us"},
		{"eu eu eu", `{"spread":true,"leader":"us"}`, "us", "eu", "eu"},
		{"eu us ap", `{}`, "", "ap eu us", ""},
	} {
		testenv.Simulate(t, func(t *testing.T) {
			f := inRegions(x.nodes)
			f.stored.Store(planKey, []byte(`{"incarnation":2}`))
			f.stored.Store(regionsKey, []byte(x.backup))
			c := f.startWith(t, Options{Shards: 2, LeaderRegion: x.flag})
			wantRegions(t, finish(t, c, nil), 2, x.regions, x.leader)
			wantProblem(t, c, "")
		})
	}
}

func TestChangesOfASpreadCluster(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		f := inRegions("eu us ap eu eu us us")
		c := f.startWith(t, Options{Shards: 4, LeaderRegion: "eu"})
		l := finish(t, c, nil)
		spare := without([]string{"n0", "n3"}, l.Shards[0].Replicas)[0]
		for why, change := range map[string]Change{
			"at most 1 in each region":          {Drain: "n2"},
			"at most 1 of its replicas":         {Move: &Move{From: "n2", To: spare}},
			"--set-leader-region us":            {Move: &Move{Region: "us"}},
			"needs 3 replicas":                  {Replicas: 2, Rebalance: true},
			"needs 4 nodes":                     {Replicas: 4, Rebalance: true},
			"no node is in the leaders' region": {LeaderRegion: new("mars"), Rebalance: true},
			"must be spread or home":            {Layout: "wide", Rebalance: true},
			"3 nodes in the region ap":          {Layout: Home, LeaderRegion: new("ap"), Rebalance: true},
		} {
			if _, err := c.Request(t.Context(), &change); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %v", why, err)
			}
		}
		wantRegions(t, finish(t, c, &Change{Drain: "n0"}), 4, "ap eu us", "eu")
		wantRegions(t, finish(t, c, &Change{Add: "n0", LeaderRegion: new("us"), Rebalance: true}), 4, "ap eu us", "us")
		wantRegions(t, finish(t, c, &Change{Layout: Home, Rebalance: true}), 4, "us", "us")
		r, err := c.Request(t.Context(), &Change{Move: &Move{Region: "eu"}, DryRun: true})
		if err != nil || !strings.Contains(r.Warning, "different home regions (eu, us)") || f.fewest < 3 {
			t.Fatal(r, err, f.fewest)
		}
	})
}

func TestViolationsOfTheSpreadLayout(t *testing.T) {
	for nodes, want := range map[string]string{
		"eu eu us": "2 of its 3 replicas in the region eu", "eu us us ap": "2 of its 4", "eu us": "1 of its 2",
		"eu us -": "no --region", "us ap sa": "no replica in the leaders' region eu",
	} {
		l := Layout{Nodes: inRegions(nodes).nodes, regions: Regions{true, "eu"}}
		if got := l.misplaced(&Shard{Replicas: l.addresses()}); !strings.Contains(got, want) {
			t.Errorf("%s: %q", nodes, got)
		}
	}
}

func TestEveryStepKeepsThreeRegions(t *testing.T) {
	all := shard.Range{To: 256}
	l := Layout{Nodes: inRegions("eu us ap eu us ap").nodes, regions: Regions{Spread: true}}
	l.Shards = []Shard{{all, []string{"n3", "n4", "n5"}}}
	s := State{Shard: Shard{all, []string{"n0", "n1", "n2"}}}
	for _, step := range l.steps([]State{s}) {
		s = s.after(step)[0]
		if len(l.regionsOf(s.Replicas)) != 3 {
			t.Fatalf("%v leaves %v", step, s.Replicas)
		}
	}
	if !slices.Equal(s.Replicas, l.Shards[0].Replicas) {
		t.Fatal(s.Replicas)
	}
}

func TestRepairAcrossRegions(t *testing.T) {
	m := newModel(t, 6, 3, 16)
	for i := range 6 {
		m.change(i, func(x *Machine) { x.Region = x.Zone })
	}
	m.plan.regions = Regions{Spread: true, Leader: "z1"}
	m.observe().Describe(m.plan.Nodes)
	check := func(leader string) {
		t.Helper()
		l, err := m.plan.current(m.observe(), nil)
		if err != nil {
			t.Fatal(err)
		}
		wantRegions(t, l, 16, "z0 z1 z2", leader)
	}
	m.run(20)
	check("z1")

	m.dead[name(1)], m.dead[name(4)] = true, true
	m.waits(10, "nothing is rebuilt")
	for range 5 { // the region keeps failing
		clear(m.dead)
		m.waits(0.2, "the leader moves to the region z1")
		m.dead[name(1)], m.dead[name(4)] = true, true
		m.waits(0.2, "")
	}
	clear(m.dead)
	m.dead[name(2)] = true
	m.run(0.9)
	check("z1")
	m.empties(5, 2)
	check("z1")
	clear(m.dead)
	m.run(30)
	m.waits(30, "")
	check("z1")
}
