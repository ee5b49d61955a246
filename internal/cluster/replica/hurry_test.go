package replica

import "testing"

func TestOnlyAMajorityGetsEntriesAtOnce(t *testing.T) {
	f := newFleet(t, 3, 1)
	leader := f.leader(0)
	// commit returns the followers whose copy of a new entry may wait.
	commit := func() (spare []string) {
		f.hold = func(l letter) bool {
			if len(l.raft.GetEntries()) > 0 && l.MayWait {
				spare = append(spare, l.to)
			}
			return false
		}
		before := leader.applied.Index
		leader.do(func() { f.must(leader.raft.Propose(nil)) })
		f.work()
		if leader.applied.Index == before {
			t.Fatal("the entry was not committed")
		}
		return spare
	}
	commit()
	spare := commit()
	if len(spare) != 1 {
		t.Fatalf("the entry may wait for %v", spare)
	}
	leader.hurry()
	if len(commit()) != 0 {
		t.Error("the slower follower gets no new chance")
	}
	for _, n := range f.nodes {
		n.silent = n != leader.node && n.address != spare[0]
	}
	commit()
	if waits := commit(); len(waits) != 0 {
		t.Errorf("the entry may wait for %v, although the commit needs it", waits)
	}
}
