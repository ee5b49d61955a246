package placement

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/shard"
)

// founded returns the first plan of a cluster in three zones, and the state that it starts from.
func founded(tb testing.TB, nodes, shards int) (*plan, *Observation) {
	p, seen := &plan{Incarnation: 1}, &Observation{Machines: map[string]Machine{}}
	for i := range nodes {
		address := fmt.Sprintf("parley-%03d.parley.chat.svc.cluster.local:7400", i)
		p.include(address)
		seen.Machines[address] = Machine{Zone: fmt.Sprint("zone-", i%3), Started: 1}
	}
	seen.Shards = []State{{Shard: Shard{shard.Range{To: 1024}, p.addresses()[:3]}}}
	p, err := changed(p, seen, nil, &Change{Shards: shards, Replicas: 3, Rebalance: true})
	if err != nil {
		tb.Fatal(err)
	}
	p.groupLeaders(seen.Shards[0].Replicas[0])
	return p, seen
}

func TestFoundingNeedsFewTransfers(t *testing.T) {
	t.Parallel()
	p, seen := founded(t, 3, 1024)
	checkSpread(t, &p.Layout, 1024, 342)
	transfers := slices.DeleteFunc(p.steps(seen.Shards), func(s Step) bool { return s.Action != Transfer })
	if len(transfers) > 20 || slices.ContainsFunc(transfers, func(s Step) bool { return s.Shard == shard.Meta }) {
		t.Error(transfers)
	}
}

func TestPlanOfAFleetFitsAnEntry(t *testing.T) {
	t.Parallel()
	p, _ := founded(t, 100, 1024)
	checkSpread(t, &p.Layout, 32, 12)
	for _, limit := range []int{4 << 20, 64 << 10} {
		stored, err := p.encode(limit)
		if err != nil || len(stored) > limit {
			t.Fatal(len(stored), err)
		}
		if back, err := decodePlan(stored); err != nil || !reflect.DeepEqual(back, p) {
			t.Error("the plan has changed", err)
		}
		var released plan // as release 0.2.0 reads it: all of it, or nothing to do
		if err := json.Unmarshal(stored, &released); err != nil ||
			released.Incarnation != 1 || released.Pending != (len(released.Shards) == 1024) {
			t.Error(released.Pending, len(released.Shards), err)
		}
	}
	if _, err := p.encode(1 << 10); !errors.As(err, new(refusal)) {
		t.Error(err)
	}
}

func BenchmarkPlanFleet(b *testing.B) {
	for b.Loop() {
		p, seen := founded(b, 100, 1024)
		p.steps(seen.Shards)
	}
}
