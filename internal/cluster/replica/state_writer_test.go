package replica_test

import (
	"testing"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestChangeOfMembersWaitsForTheStateFiles(t *testing.T) {
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	l := c.leader(0)
	term := l.term
	l.host.stateHangs = true
	l.group.Invite("d", func(error) {})
	c.pass(100) // two election timeouts
	if c.leading(0) != l || l.term != term {
		t.Fatal("a slow write of the state files has deposed the leader")
	}
	if len(l.group.Status().Invited) > 0 {
		t.Fatal("the leader uses a list of members that a restart could undo")
	}
	c.await("the leader with a hung disk to hand over", func() bool { return c.leading(0) != nil && c.leading(0) != l })
	l.host.stateHangs = false
	c.await("the change", func() bool { return len(l.group.Status().Invited) > 0 })
	c.talk()
	c.check()
}

func TestVoteWaitsForTheStateFiles(t *testing.T) {
	strict.Test(t)
	for slow := range 2 { // the candidate, and then the voter
		c := newStepped(t, "a", "b")
		c.pass(20)
		c.nodes[1-slow].stateHangs = true
		c.nodes[0].shards[0].group.Transfer("b", func(error) {})
		c.pass(30)
		if s := c.nodes[1].shards[0].group.Status(); s.Leader == s.Self {
			t.Fatal("a vote has counted before it was durable")
		}
		c.nodes[1-slow].stateHangs = false
		c.talk()
		c.close()
	}
}

func TestLogFilesOutlastTheStateThatNeedsThem(t *testing.T) {
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	h := c.nodes[2]
	c.nodes[1].stop() // so that no log is trimmed
	for range 3 {
		c.talk()
		h.stop()
		h.start() // each start begins a file
	}
	c.talk()
	c.pass(20)
	h.stateHangs = true
	c.nodes[1].start()
	c.overtake()
	for range 30 { // the trimmed files would be used again
		c.talk()
	}
	h.stop()
	h.stateHangs = false
	h.start()
	s := h.shards[0].group.Status()
	for _, m := range s.Members {
		if m.ID == s.Self && m.Report.Suspect {
			t.Fatal("the log lacks records that the state files need")
		}
	}
	c.repeat(0, func(g *replica.Group, done func(error)) { g.Transfer(h.address, done) })
	c.check()
}

func TestCandidateDoesNotWinBeforeItsTermIsDurable(t *testing.T) {
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.pass(20)
	c.nodes[1].stateHangs = true
	c.nodes[0].shards[0].group.Transfer("b", func(error) {})
	for range 30 {
		c.pass(1)
		if c.nodes[1].shards[0].group.Status().LeaderAddress() == "b" {
			t.Fatal("the two other votes have made a leader that a restart would return to the term before")
		}
	}
	c.nodes[1].stateHangs = false
	c.talk()
	c.check()
}
