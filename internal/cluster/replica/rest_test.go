package replica

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// An idle node sends one beat to each node that it shares a group with, and nothing else.
func TestIdleCostsFollowNodes(t *testing.T) {
	nodes, groups := testenv.Size(4, 4, 100), testenv.Size(12, 12, 1024)
	for _, groups := range []int{groups / 4, groups} {
		f := newFleet(t, nodes, groups)
		const beats = 10
		f.count(func() { f.pass(beats * reportTicks) })
		most := 0
		for _, n := range f.nodes {
			most = max(most, len(n.reached))
			if len(n.sent) > 1 || n.sent[kindBeat] != beats*len(n.reached) {
				t.Fatalf("%d groups: %s has sent %v to %d nodes in %d beats", groups, n.address, n.sent, len(n.reached), beats)
			}
		}
		t.Logf("%d nodes, %d groups: a node has raft streams to at most %d others, and sends %d idle messages a second",
			nodes, groups, most, most*int(time.Second/BeatInterval))
	}
}

func TestFailoverOfRestingGroups(t *testing.T) {
	f := newFleet(t, 3, 16)
	lost, terms := f.leader(0).node, map[*fleetMember]uint64{}
	for id := range f.groups {
		for _, m := range f.groups[id] {
			terms[m] = m.Status().Term
			if f.leader(id).node == lost {
				terms[m]++
			}
		}
	}
	ticked := map[*fleetMember]uint64{}
	for m := range f.running {
		ticked[m] = m.now
	}
	lost.silent = true
	if ticks := f.await("new leaders", f.led); ticks > silentBeats*reportTicks+2 {
		t.Errorf("the failover took %d ticks", ticks)
	}
	f.await("rest without the node", f.rests)
	successors := map[*fleetNode]bool{}
	for m := range f.running {
		s := m.Status()
		if s.Term != terms[m] {
			t.Errorf("shard %d is in term %d, not %d", m.shard, s.Term, terms[m])
		}
		if slices.ContainsFunc(s.Members, func(x MemberStatus) bool { return x.Reachable == (x.Address == lost.address) }) {
			t.Errorf("shard %d has the members %+v", m.shard, s.Members)
		}
		if m.now != ticked[m] { // a group that has only lost a follower stays at rest
			successors[f.leader(int(m.shard)).node] = true
			if m.led != nil && m.led.began <= ticked[m] {
				t.Errorf("the leader of shard %d has woken", m.shard)
			}
		}
	}
	if len(successors) != 2 {
		t.Errorf("%d nodes have taken over", len(successors))
	}

	lost.silent = false
	f.pass(2 * reportTicks)
	f.await("rest with the node", f.rests)
	for m := range f.running {
		if s, want := m.Status(), f.leader(int(m.shard)).Status(); s.Leader != want.Self || s.Commit != want.Commit {
			t.Errorf("%s rests at %+v, and its leader at %+v", m.node.address, s, want)
		}
	}
}

// The leader's last report is delayed until its followers have heard that it has stopped.
func TestReportOfAStoppedLeaderGivesNoRest(t *testing.T) {
	f := newFleet(t, 3, 2)
	leader := f.leader(0)
	last := leader.ownReport()
	f.must(leader.Close())
	f.pass(reportTicks)
	for _, m := range f.groups[0] {
		if m != leader {
			f.deliver(letter{&Message{Cluster: 1, From: leader.id, To: m.id, Address: leader.node.address, report: last}, m.node.address, 0})
		}
	}
	f.await("a successor", f.led)
}

func TestRestingNodesKeepAMajorityOfClocks(t *testing.T) {
	f := newFleet(t, 4, 0)
	f.found([]int{0, 1, 2})
	f.found([]int{3})
	if !f.nodes[3].clock.Check().NoMajority { // its list of members may be that of an old snapshot
		t.Error("an only voter trusts its clock before it leads")
	}
	f.await("all groups to rest", f.rests)
	for range 10 {
		f.pass(electionTicks)
		if !f.rests() || slices.ContainsFunc(f.nodes, func(n *fleetNode) bool { return n.clock.Check().NoMajority }) {
			t.Fatalf("after %d ticks, a group has woken or a node hears no majority", f.now)
		}
	}
	f.nodes[1].silent, f.nodes[2].silent = true, true
	f.await("a node without its voters to distrust its clock", func() bool { return f.nodes[0].clock.Check().NoMajority })
}

// outcome is that of a call of Term.Confirm.
type outcome struct {
	done bool
	err  error
}

func confirm(m *fleetMember) *outcome {
	o := &outcome{}
	m.led.Confirm(func(err error) { *o = outcome{true, err} })
	return o
}

func TestConfirmationsShareARound(t *testing.T) {
	f := newFleet(t, 3, 8)
	var outcomes []*outcome
	leaders := map[*fleetNode]bool{}
	sent := f.count(func() {
		for id := range f.groups {
			leaders[f.leader(id).node] = true
			outcomes = append(outcomes, confirm(f.leader(id)), confirm(f.leader(id)))
		}
		f.work()
	})
	if want := map[byte]int{kindRequest: 2 * len(leaders), kindAnswers: 2 * len(leaders)}; !maps.Equal(sent, want) || !f.rests() {
		t.Errorf("sent %v, not %v; all groups rest: %v", sent, want, f.rests())
	}
	if slices.ContainsFunc(outcomes, func(o *outcome) bool { return *o != outcome{done: true} }) {
		t.Error("a leader was not confirmed")
	}

	leader := f.leader(0)
	f.hold = func(l letter) bool { return l.kind() == kindAnswers }
	o := confirm(leader)
	f.await("ReadIndex in place of lost answers", func() bool { return o.done })
	if o.err != nil {
		t.Error(o.err)
	}
}

// The answers to one read are delayed until there is another leader. They must not confirm a later read.
func TestDeposedLeaderIsNotConfirmed(t *testing.T) {
	strict.Test(t)
	for name, beats := range map[string]int{"the request is in flight": 0, "the request was given up": requestBeats} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, 3, 1)
			old := f.leader(0)
			var late []letter
			f.hold = func(l letter) bool {
				if l.kind() == kindAnswers {
					late = append(late, l)
				}
				return l.kind() == kindAnswers
			}
			confirm(old)
			f.work()
			old.node.silent = true
			f.await("a successor", f.led)

			f.hold = func(l letter) bool { return !l.ForNode() }
			old.node.silent = false
			for range beats {
				old.node.Tick()
			}
			read := confirm(old)
			old.node.Poll()
			f.queue = append(late, f.queue...)
			f.work()
			f.hold = nil
			f.await("an outcome", func() bool { return read.done })
			if !errors.Is(read.err, engine.ErrDeposed) {
				t.Errorf("the read ended with %v", read.err)
			}
		})
	}
}

func TestBadNodeMessagesAreRefused(t *testing.T) {
	for _, bad := range []struct {
		kind byte
		body string
	}{
		{kindBeat, "null"}, {kindBeat, "{}"}, {kindBeat, "{"},
		{kindRequest, ""}, {kindRequest, "short"}, {kindAnswers, ""}, {kindAnswers + 1, "x"},
	} {
		b := append(make([]byte, messageHeaderSize), bad.body...)
		b[0] = bad.kind
		if _, err := Decode(b, 1, "node0"); err == nil {
			t.Errorf("%+v was accepted", bad)
		}
	}
}
