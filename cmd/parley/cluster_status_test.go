package main

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
)

func TestStatusCountsAWipedVoter(t *testing.T) {
	r := newClusterReport(&peer.Status{Cluster: 1, Nodes: []peer.Node{
		{Address: "a", Role: peer.RoleFollower, Reachable: true},
		{Address: "b", Role: peer.RoleNone, Reachable: true, Replaces: true},
		{Address: "c", Role: peer.RoleNone, Reachable: true, Replaces: true},
	}})
	if r.Available || !strings.Contains(r.Problem, "1 of 3 voters") {
		t.Errorf("available %v, problem %q", r.Available, r.Problem)
	}
}

func TestStatusNamesAWrongClock(t *testing.T) {
	n := nodeReport{Node: peer.Node{Reachable: true, Unfit: true, Clock: clock.Status{Offset: 3 * time.Hour}}}
	if got, want := n.notes(), "cannot lead: its clock differs from the majority's by 3h0m0s"; got != want {
		t.Errorf("the notes are %q, want %q", got, want)
	}
}

func TestStatusShowsAStuckVoter(t *testing.T) {
	digests := []replica.Digest{{Index: 5, Sum: 1}}
	r := newClusterReport(&peer.Status{Cluster: 1, Self: "a", Leader: "a", Commit: 10, Nodes: []peer.Node{
		{Address: "a", Role: peer.RoleLeader, Reachable: true, Applied: 10, Digests: digests},
		{Address: "b", Role: peer.RoleFollower, Reachable: true, Applied: 10, Digests: digests},
		{Address: "c", Role: peer.RoleFollower, Reachable: true, Applied: 15, Digests: digests, Stuck: true},
	}})
	if c := r.Nodes[2]; !r.Available || r.Working != 2 || c.Lag == 0 || c.Digest == "equal" {
		t.Errorf("the report is %#v", r)
	}
	several := &shardsReport{Shards: []shardReport{{clusterReport: r}}}
	several.sumUp()
	for text, want := range map[string]string{r.String(): "degraded: c: stuck", several.String(): "degraded: shard 0: c: stuck"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
}

func TestStatusCountsMissingVoters(t *testing.T) {
	for wanted, want := range map[int]string{0: "health   ok\n", 1: "health   ok\n", 3: "degraded: it has only 1 of 3 voters\n"} {
		r := newClusterReport(&peer.Status{Cluster: 1, Self: "a", Leader: "a", Nodes: []peer.Node{
			{Address: "a", Role: peer.RoleLeader, Reachable: true},
		}})
		r.countVoters(0, &placement.Report{Shards: []placement.State{{Wanted: wanted}}})
		if !r.Available || !strings.Contains(r.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, r)
		}
	}
}

func TestStatusDoesNotBlamePeersDuringARestore(t *testing.T) {
	if r := newClusterReport(&peer.Status{Hold: true}); r.Available || !strings.Contains(r.Problem, "restore") {
		t.Errorf("available %v, problem %q", r.Available, r.Problem)
	}
}

func TestStatusNamesFailingServices(t *testing.T) {
	r := newClusterReport(&peer.Status{Cluster: 1, Self: "a", Leader: "a", Nodes: []peer.Node{
		{Address: "a", Role: peer.RoleLeader, Reachable: true, Failing: []string{"Redis"}},
		{Address: "b", Role: peer.RoleFollower, Reachable: true, Failing: []string{"Redis", "NATS"}},
	}})
	several := &shardsReport{Shards: []shardReport{{clusterReport: r}}}
	several.sumUp()
	for _, text := range []string{r.String(), several.String()} {
		for _, want := range []string{"degraded: ", "NATS is failing for b; Redis is failing for a, b", "cannot use Redis, NATS"} {
			if !r.Available || !strings.Contains(text, want) {
				t.Errorf("%q is missing from:\n%s", want, text)
			}
		}
	}
}
