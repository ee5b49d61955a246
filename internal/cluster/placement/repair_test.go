package placement

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestRepairOfAFleet(t *testing.T) {
	m := newModel(t, 100, 3, 1024)
	held, _ := m.count(7)
	m.dead[name(7)] = true
	m.waits(0.9, "n007 is unreachable; rebuilding begins in")
	m.empties(1.2, 7)
	if m.moves != held || m.busiest > 24 {
		t.Errorf("%d moves for %d replicas, %d at once", m.moves, held, m.busiest)
	}
	checkSpread(t, &m.plan.Layout, 32, 20)
}

func TestRepairOfTwoNodesAndTheirReturn(t *testing.T) {
	m := newModel(t, 5, 5, 16)
	for _, i := range []int{0, 3} {
		m.dead[name(i)] = true
		m.empties(3, i)
	}
	clear(m.dead)
	m.waits(0.9, "balancing begins in")
	m.run(20)
	for i := range 5 {
		if holds, leads := m.count(i); holds < 9 || leads < 3 {
			t.Errorf("%s holds %d shards and leads %d", name(i), holds, leads)
		}
	}
	m.waits(30, "")
	if m.busiest > 4 || m.waiting != "" {
		t.Error(m.busiest, m.waiting)
	}
}

func TestRepairSurvivesFailovers(t *testing.T) {
	m := newModel(t, 5, 5, 16)
	m.dead[name(1)] = true
	for range 3 {
		m.policy = Policy{}
		m.waits(0.9, "rebuilding begins in")
	}
	m.now = m.now.Add(time.Hour) // the controller was suspended
	m.waits(0.9, "rebuilding begins in")
	if m.run(0.2) == 0 {
		t.Fatal(m.waiting)
	}
	m.policy = Policy{}
	m.empties(4, 1)
}

func TestRepairWaitsForAnOutage(t *testing.T) {
	m := newModel(t, 6, 3, 16)
	m.dead[name(1)], m.dead[name(4)] = true, true
	m.waits(5, "2 nodes are unreachable (n001, n004) and --max-down is 1")
	m.dead[name(4)] = false // the other gets the whole delay
	m.waits(0.9, "rebuilding begins in")
	m.dead[name(4)], m.settings.MaxDown = true, 2
	m.empties(6, 4)
}

func TestRepairWaitsForAZone(t *testing.T) {
	m := newModel(t, 20, 10, 64)
	m.dead[name(3)], m.dead[name(13)] = true, true
	m.waits(3, "all 2 nodes of the zone z3 are unreachable")
}

func TestRepairNeedsAMajority(t *testing.T) {
	m := newModel(t, 15, 15, 64)
	meta := slices.Clone(m.shards[0].Replicas)
	m.dead[meta[1]], m.dead[meta[2]] = true, true
	m.waits(3, "shard 0 has no majority")
	m.dead[meta[1]] = false
	m.waits(0.9, "rebuilding begins in")
}

func TestRepairAsksTheLeaders(t *testing.T) {
	m := newModel(t, 5, 5, 2)
	m.hidden[without(m.shards[0].Replicas[1:], m.shards[1].Replicas[:1])[0]] = true
	m.waits(3, "nothing is balanced while")
}

func TestRepairGivesWay(t *testing.T) {
	m := newModel(t, 5, 5, 16)
	m.dead[name(2)], m.plan.Pending = true, true
	m.waits(2, "an operator's plan comes first")
	m.plan.Pending, m.settings.Mode = false, RepairPaused
	m.waits(1, "")
	m.settings.Mode = RepairOn
	m.change(4, func(x *Machine) { x.Release, x.Started = "newer", 2 })
	m.waits(2, "the nodes run different releases")
	m.empties(4, 2)
}

func TestRepairWithdrawsCopies(t *testing.T) {
	m := newModel(t, 5, 5, 1)
	m.dead[name(1)], m.stuck[name(3)], m.stuck[name(4)] = true, true, true
	m.run(2)
	m.settings.Mode = RepairOff
	if m.run(1) > 0 || m.moves != 1 || len(m.plan.Jobs)+len(m.shards[0].Joining) > 0 {
		t.Fatal("after off:", m.plan.Jobs, m.shards)
	}
	m.settings.Mode, m.stuck[name(4)] = RepairOn, false
	m.empties(5, 1)
	if m.moves != 3 {
		t.Error(m.moves)
	}
	m.dead[name(1)] = false
	m.waits(10, "") // one shard stays where it is
}

func TestRepairPromisesNothingWithoutASpare(t *testing.T) {
	m := newModel(t, 3, 3, 4)
	m.dead[name(2)] = true
	m.waits(0.9, "no other node can take the replica")
}

func TestRepairOfAFailedReplica(t *testing.T) {
	m := newModel(t, 3, 3, 4)
	m.shards[2].Failed = []string{m.shards[2].Replicas[1]}
	m.waits(2, "has failed, and no other node can take the replica")
	m.add(3, "z3")
	if m.run(0.8) != 1 || len(m.shards[2].Failed) > 0 || !m.shards[2].lists(name(3)) {
		t.Error(m.shards)
	}
}

func TestRepairTakesChildrenFirst(t *testing.T) {
	m := newModel(t, 3, 3, 2)
	m.add(3, "z3")
	m.dead[name(2)], m.plan.Fresh = true, []shard.ID{512}
	m.run(1.2)
	if len(m.plan.Jobs) != 1 || m.plan.Jobs[0].Shard != 512 {
		t.Fatal(m.plan.Jobs)
	}
	m.empties(2, 2)
}

func TestLeadersReturnToAStableNode(t *testing.T) {
	m := newModel(t, 3, 3, 64)
	for range 4 { // it restarts again and again
		m.dead[name(2)] = true
		m.run(0.2)
		m.dead[name(2)] = false
		m.waits(0.8, "balancing begins in")
	}
	m.change(2, func(x *Machine) { x.Started++ }) // between two observations
	m.waits(0.8, "balancing begins in")
	m.run(2)
	if _, leads := m.count(2); leads < 19 || m.transfers > leads || m.moves > 0 {
		t.Errorf("it leads %d shards after %d transfers and %d moves", leads, m.transfers, m.moves)
	}
}

func TestBalanceByBytesAndLoadComesToRest(t *testing.T) {
	m := newModel(t, 6, 6, 64)
	random := rand.New(rand.NewPCG(1, 2))
	large, hot := m.plan.Holds(name(0)), m.plan.Holds(name(1))
	for i := range m.shards {
		m.shards[i].Bytes = 100 << 30
		if slices.Contains(large, m.shards[i].From) {
			m.shards[i].Bytes *= 4
		}
	}
	mean := func(i int) float64 {
		if slices.Contains(hot, m.shards[i].From) {
			return 4000
		}
		return 1000
	}
	m.rates = func(i int) float64 { return mean(i) * (0.5 + random.Float64()) }
	m.plan.Pinned = large[:8]
	m.run(30)
	share := make(map[string]float64) // of the bytes and of the load; each has a total of 160 units, three times
	for i, s := range m.shards {
		for _, address := range s.Replicas {
			share[address] += float64(s.Bytes)/(100<<30) + mean(i)/1000
		}
		if slices.Contains(m.plan.Pinned, s.From) && !s.lists(name(0)) {
			t.Error("a pinned shard has moved:", s)
		}
	}
	for address, x := range share {
		if x < 0.85*160 || x > 1.15*160 {
			t.Errorf("%s has %v instead of about 160", address, x)
		}
	}
	if transfers := m.transfers; m.run(100) > 1 || m.transfers > transfers+2 {
		t.Errorf("noise has moved replicas, or %d leaders", m.transfers-transfers)
	}
}

func TestBalanceMindsDisks(t *testing.T) {
	m := newModel(t, 5, 5, 16)
	for i := range m.shards {
		m.shards[i].Bytes = 100 << 30
	}
	held, _ := m.count(0)
	for i, size := range []int64{int64(held)*100 + 20, 1100, 4000, 4000, 4000} {
		m.change(i, func(x *Machine) { x.DiskSize, x.DiskFree = size<<30, size<<30 })
	}
	small, _ := m.count(1)
	m.run(20)
	if holds, _ := m.count(0); holds != held-1 {
		t.Errorf("the full node holds %d of its %d shards", holds, held)
	}
	m.waits(20, "")
	m.dead[name(4)] = true
	m.run(4)
	m.waits(1, "no other node can take the replica")
	if holds, _ := m.count(1); holds > max(small, 10) {
		t.Errorf("the small node holds %d shards", holds)
	}
	m.add(5, "z5")
	m.empties(1, 4)
}

func TestOperatorTakesOverJobs(t *testing.T) {
	m := newModel(t, 6, 6, 4)
	m.dead[name(1)] = true
	m.run(1.2)
	seen := m.observe() // the new replicas vote, and the old ones are still there
	if p, err := changed(m.plan, seen, nil, &Change{Add: "n9"}); err != nil || p.Pending || len(p.Jobs) == 0 {
		t.Fatal(p, err)
	}
	p, err := changed(m.plan, seen, nil, &Change{Shards: 8})
	incomplete := func(s Shard) bool { return len(s.Replicas) != 3 }
	if err != nil || len(p.Jobs) > 0 || len(p.Holds(name(1))) > 0 || slices.ContainsFunc(p.Shards, incomplete) {
		t.Error(p, err)
	}
}

func TestJobsFollowANewAddress(t *testing.T) {
	m := newModel(t, 6, 6, 4)
	m.dead[name(1)] = true
	m.run(1.2)
	c := &Controller{opts: Options{Table: newFake("")}, ctx: t.Context(), plan: m.plan, loaded: make(chan struct{}), stopWork: func() {}}
	c.changing = make(channelLock, 1)
	close(c.loaded)
	err := c.Readdress(name(1), "moved")
	if jobs := c.plan.Jobs; err != nil || len(jobs) == 0 || len(jobs) != len(m.plan.Jobs) || jobs[0].From != "moved" {
		t.Errorf("the jobs %v have become %v: %v", m.plan.Jobs, jobs, err)
	}
}

func TestExistingClustersOptIn(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		if r, err := newFake("", "", "").start(t, 1).Request(t.Context(), nil); err != nil || r.Repair.Settings != DefaultSettings(RepairOn) {
			t.Fatal("a new cluster:", r, err)
		}
		f := newFake("", "", "", "")
		f.shards[0].Failed, f.shards[0].Bytes = []string{"n2"}, 2<<20
		_ = f.Set(values.Value{Key: planKey, Value: []byte(`{"nodes":null,"shards":null,"incarnation":1}`)}) // as release 0.2.0 stores it
		c := f.start(t, 1)
		for why, change := range map[string]Change{
			"self-repair is off": {Repair: &SettingsChange{Mode: RepairResume}},
			"must be between 1s": {Repair: &SettingsChange{Delay: new(time.Duration(0))}},
			"--max-down (-1)":    {Repair: &SettingsChange{MaxDown: new(-1)}},
			"has no mode":        {Repair: &SettingsChange{Mode: "x"}},
			"cannot be combined": {Repair: &SettingsChange{}, DryRun: true},
		} {
			if _, err := c.Request(t.Context(), &change); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %v", why, err)
			}
		}
		finish(t, c, &Change{Add: "n3"})
		finish(t, c, &Change{Repair: &SettingsChange{Mode: RepairOn, Delay: new(time.Second), SizeLimit: new(int64(1 << 20))}})
		c.Close()
		c = f.start(t, 1)
		var s *RepairStatus
		testenv.Eventually(t, "a replica has moved", func() bool {
			var released struct{ Pending bool }
			if stored, _ := f.Get(planKey); json.Unmarshal(stored, &released) != nil || released.Pending {
				t.Fatalf("release 0.2.0 would follow %s", stored)
			}
			s = c.RepairStatus()
			return s != nil && s.Moves > 0
		})
		if l := finish(t, c, nil); len(l.Holds("n2")) > 0 || len(l.Holds("n3")) != 1 || len(s.Oversized) != 1 {
			t.Error(l.Shards, s)
		}
	})
}
