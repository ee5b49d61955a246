package member

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestComparisonBeforeADeletionWaitsForAnAnswer(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(1, 10)
		n, others := c.nodes[0], c.nodes[1:]
		testenv.Eventually(t, "a stored history", func() bool { return len(replica.ReadHistory(vfs.Default, n.opts.Data)) > 0 })
		c.stop(others...)
		m, done := n.Member(shard.Meta), make(chan bool, 1)
		go func() { done <- m.contradicted(0, true) }()
		testenv.Eventually(t, "the limit has passed", func() bool { return len(done) > 0 || m.currentPhase().state == peer.StateStarting })
		if len(done) > 0 {
			t.Fatal("the comparison has ended without an answer")
		}
		c.start(others...)
		testenv.Eventually(t, "an answer", func() bool { return len(done) > 0 })
		if <-done {
			t.Error("equal histories contradict each other")
		}
	})
}
