package compat

import (
	"testing"

	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestOldestClusterStartsWithoutAMember upgrades a cluster that was stopped as a whole, and of which one node stays down.
// That node then joins on its old data. TestReleasedCluster starts all nodes together.
func TestOldestClusterStartsWithoutAMember(t *testing.T) {
	t.Parallel()
	dir, want := unpack(t, "0.2.0", "cluster")
	reserve(t, want.Peers)
	c := newCluster(t, dir, 0, want.Peers, "--shards", "2", "--events")
	for _, n := range c.Nodes {
		uncopyNode(t, n.Data)
	}
	c.start(t, 1, 2)
	must(t, c.Nodes[1:].AwaitReady())
	s, conversation := c.api(1), want.Conversations[0]
	checkReads(t, s, want)
	var sent, state struct{ Seq, Last uint64 }
	s.call(t, s.token(t, conversation.User), "POST", conversation.Path+"/messages", `{"text": "without a member"}`, &sent)
	awaitRules(t, c.Nodes[1:])

	c.start(t, 0)
	must(t, c.AwaitShards(t.Context(), 2))
	awaitRules(t, c.Nodes)
	s = c.api(0)
	s.call(t, s.token(t, conversation.User), "GET", conversation.Path, "", &state)
	if state.Last != sent.Seq || sent.Seq == 0 {
		t.Errorf("the conversation ends at %d, want %d", state.Last, sent.Seq)
	}
	must(t, c.Nodes.Stop())
	for _, n := range c.Nodes {
		run(t, c.Dir, "verify", n.Data)
	}
}

// awaitRules waits until every replica of some nodes has applied at least rules version 9.
func awaitRules(t *testing.T, nodes server.Group) {
	t.Helper()
	for _, n := range nodes {
		testenv.Eventually(t, "the rules of "+n.Name, func() bool {
			version, err := n.Metric("parley_rules_version")
			return err == nil && version >= rules.Version9
		})
	}
}
