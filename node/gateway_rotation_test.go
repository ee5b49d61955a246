package node

import (
	"context"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestCutOffNodeSendsClientsAway(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	var network partitioner
	t.Cleanup(network.running.Wait)
	fronts, peers := sortedListeners(t)
	w := startTrio(t, func(i int, c *ReplicaConfig) {
		c.Peers, c.Advertise = peers, peers[i]
		network.forward(t, fronts[i], c.ClusterListen)
	})
	ann := connect(t, w.nodes[0], "ann", wire.Binary)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		if err := w.nodes[0].Run(ctx); err != nil {
			t.Error(err)
		}
	})
	network.cutOff(peers[0])
	defer network.cutOff("")
	ann.await("GoingAway", func(m *wire.ServerMessage) bool { return m.GoingAway != nil })
}
