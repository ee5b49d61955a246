package clustertest

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// TestSwappedAddresses restarts two nodes on each other's port. Their proxies stand for DNS: new
// connections follow some seconds later, and open ones stay.
func TestSwappedAddresses(t *testing.T) {
	testenv.LongOnly(t)
	c := newCluster(t)
	c.start(c.addNodes(3, "", "--shards", "4")...)
	c.settleShards()
	l := c.startLoad(4, evenShards(4), c.nodes...)
	c.flowing(l, l.rooms)

	var followed atomic.Bool
	swapped := c.nodes[:2]
	for _, n := range swapped {
		n.broken.Store(true)
	}
	c.kill(swapped...)
	for i, n := range swapped {
		stale, actual := n.listen, swapped[1-i].listen
		n.Args = append(n.Args, "--cluster-listen", actual)
		n.proxy = c.listen(n.Peer, func(conn net.Conn) {
			if followed.Load() {
				forward(conn, actual, func() {})
			} else {
				forward(conn, stale, func() {})
			}
		})
		c.launch(n.Process)
		n.started = true
	}
	c.await("the status to fail, and to name the cause", func() bool {
		status, err := c.tool("cluster", "status")
		return err != nil && strings.Contains(status+err.Error(), "wrong node")
	})
	time.Sleep(5 * time.Second)
	followed.Store(true)
	c.settleShards()
	for _, n := range swapped {
		n.broken.Store(false)
	}
	c.allTaken(l)
	c.finish(l)
}
