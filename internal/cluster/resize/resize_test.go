package resize

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/shard"
)

func (f *fleet) mustShrink(n int, retired, readmitted []string) {
	f.t.Helper()
	done, err := f.shrink(n)
	slices.Sort(done.Retired)
	if err != nil || !slices.Equal(done.Retired, retired) || !slices.Equal(done.Readmitted, readmitted) {
		f.t.Fatalf("shrink to %d: %+v, %v; want %v retired and %v added again", n, done, err, retired, readmitted)
	}
}

func TestGrowShrinkAndGrowAgain(t *testing.T) {
	eachLayout(t, 3, func(t *testing.T, f *fleet) {
		extra, cluster := f.addresses[3:], f.hosts[0].Status(shard.Meta).Cluster
		f.mustShrink(5, nil, nil)
		f.start(5, 3, 4)
		f.roll(5)
		f.settle(5)
		if joined := f.hosts[4].Status(shard.Meta).Cluster; joined != cluster {
			t.Fatalf("the new node is in cluster %v, not in %v", joined, cluster)
		}

		f.stop(3) // it keeps its replicas
		f.mustShrink(3, extra, nil)
		if ids, err := member.Stores(f.dirs[4]); err != nil || len(ids) > 0 {
			t.Fatalf("the retired node still has the shards %v: %v", ids, err)
		}
		f.stop(4)
		f.start(5, 4)
		time.Sleep(3 * time.Second)
		f.settle(3)
		f.mustShrink(3, nil, nil)

		f.stop(4)
		f.roll(3)
		if r := f.settle(3); len(r.Nodes) != 3 {
			t.Fatalf("the plan still lists retired nodes: %+v", r.Nodes)
		}
		f.start(5, 3, 4)
		f.settle(5)
	})
}

func TestLargerShrinkUndoesASmallerOne(t *testing.T) {
	eachLayout(t, 5, func(_ *testing.T, f *fleet) {
		extra := f.addresses[3:]
		f.mustShrink(3, extra, nil)
		f.stop(4)
		f.mustShrink(5, nil, extra)
		f.settle(4)
		f.start(5, 4)
		f.settle(5)

		f.only = f.addresses[4] // node 3 is run by someone else
		f.mustShrink(3, f.addresses[4:], nil)
		f.settle(4)
	})
}

func TestShrinkRefuses(t *testing.T) {
	refused := func(f *fleet, n int, cause string, down bool) {
		f.t.Helper()
		if _, err := f.shrink(n); err == nil || !strings.Contains(err.Error(), cause) || errors.Is(err, ErrDown) != down {
			f.t.Fatalf("shrink to %d: %v; want %q, and ErrDown to be %v", n, err, cause, down)
		}
	}
	t.Run("too few nodes", func(t *testing.T) {
		simulate(t, 3, 2, func(_ *testing.T, f *fleet) {
			refused(f, 2, `only 2 of the remaining nodes can hold one; run "parley cluster rebalance --set-replicas 2"`, false)
			f.settle(3)
		})
	})
	t.Run("nodes are down", func(t *testing.T) {
		simulate(t, 5, 1, func(_ *testing.T, f *fleet) {
			f.stop(1, 2)
			refused(f, 3, "no majority, with 1 of 3 voters reachable; "+f.addresses[1]+" is down", false)
			f.stop(3)
			time.Sleep(5 * time.Second)           // the leader steps down
			refused(f, 5, "cannot retire", false) // the size is unknown
			f.size = 5
			refused(f, 3, "cannot retire", false)
			refused(f, 5, "no reachable leader", true)
			f.stop(0, 4)
			refused(f, 3, "cannot retire", false) // silent nodes may hold replicas
			f.start(5, 0, 1, 2, 3, 4)
			f.settle(5)
		})
	})
}

func TestRetiredNodeJoinsAnotherCluster(t *testing.T) {
	simulate(t, 4, 1, func(t *testing.T, f *fleet) {
		f.mustShrink(3, f.addresses[3:4], nil)
		f.stop(0, 1, 2, 3)
		f.table = &table{}
		copy(f.dirs, []string{t.TempDir(), t.TempDir(), t.TempDir()})
		f.start(4, 3)
		f.start(3, 0, 1, 2)
		f.settle(4)

		f.stop(3) // a wiped member replaces itself
		f.dirs[3] = t.TempDir()
		f.start(4, 3)
		f.settle(4)
	})
}
