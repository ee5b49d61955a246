package member

import (
	"context"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestBrokenLinkIsRelayed(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		a, b := c.nodes[0], c.nodes[1]
		var repaired atomic.Bool
		for from, to := range map[*testNode]*testNode{a: b, b: a} {
			from.opts.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
				if address == to.opts.Listen && !repaired.Load() {
					return nil, os.ErrDeadlineExceeded
				}
				return network.Dial(ctx, address)
			}
		}
		c.start(c.nodes...)
		c.settle(c.nodes...)
		check(t, c.client.Transfer(c.ctx(), a.Address()))
		conn, err := b.Client().DialLeader(c.ctx(), 0)
		check(t, err)
		check(t, conn.Close())
		c.send(3, 100)
		c.settle(c.nodes...)
		testenv.Eventually(t, "the status shows the link", func() bool { return len(b.self().Relayed) > 0 })
		repaired.Store(true)
		testenv.Eventually(t, "the link is used again", func() bool { return len(a.self().Relayed)+len(b.self().Relayed) == 0 })
		c.send(3, 100)
		c.settle(c.nodes...)
	})
}

func TestSwappedDisks(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		a, b := c.nodes[1], c.nodes[2]
		c.stop(a, b)
		a.opts.Data, b.opts.Data = b.opts.Data, a.opts.Data
		c.start(a, b)
		for _, n := range c.nodes[1:] {
			if text := n.awaitFailure(t).Error(); !strings.Contains(text, "swap them back") || !strings.Contains(text, "only if") {
				t.Error(text)
			}
		}
		c.stop(a, b)
		a.opts.Data, b.opts.Data = b.opts.Data, a.opts.Data
		c.start(a, b)
		c.send(1, 100)
		c.settle(c.nodes...)
	})
}
