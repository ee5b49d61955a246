package member

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/test/testenv"
)

// names stands for DNS: it maps the nodes' addresses to those on which they listen.
type names struct{ records sync.Map }

func (d *names) dial(ctx context.Context, address string) (net.Conn, error) {
	to, ok := d.records.Load(address)
	if !ok {
		return nil, &net.DNSError{Err: "no such host", Name: address, IsNotFound: true}
	}
	return network.Dial(ctx, to.(string))
}

func (d *names) publish(nodes ...*testNode) {
	for _, n := range nodes {
		d.records.Store(n.opts.Advertise, n.opts.Listen)
	}
}

// newNamedCluster prepares three nodes that reach each other by name.
func newNamedCluster(t *testing.T) (*cluster, *names) {
	c, dns := newCluster(t, 3, nil), &names{}
	for _, n := range c.nodes {
		n.opts.Listen, n.opts.Dialer = network.Address(), dns.dial
	}
	dns.publish(c.nodes...)
	c.connect(dns.dial, c.peers...)
	return c, dns
}

// connect replaces the cluster's client.
func (c *cluster) connect(d peer.Dialer, peers ...string) {
	c.client = d.NewClient(peers, nil)
	c.client.Logger = slog.New(slog.DiscardHandler)
	c.t.Cleanup(c.client.Close)
}

// shuffle restarts nodes, each on the address on which the next one listened.
func (c *cluster) shuffle(nodes ...*testNode) {
	c.stop(nodes...)
	for i := 1; i < len(nodes); i++ {
		nodes[i-1].opts.Listen, nodes[i].opts.Listen = nodes[i].opts.Listen, nodes[i-1].opts.Listen
	}
	c.start(nodes...)
}

func TestNamesReachTheWrongNodes(t *testing.T) {
	t.Parallel()
	for name, shuffled := range map[string]int{"two swap": 2, "all shuffle": 3} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				c, dns := newNamedCluster(t)
				c.start(c.nodes...)
				c.send(2, 100)
				c.settle(c.nodes...)

				c.shuffle(c.nodes[:shuffled]...)
				time.Sleep(fenceWaitMax + 5*time.Second)
				s, err := c.client.Status(c.ctx())
				if err == nil {
					if n := s.Node(c.peers[0]); n.Reachable || !strings.Contains(n.Detail, "wrong node") {
						t.Errorf("the status of a node whose name reaches another: %+v", n)
					}
				} else if !errors.Is(err, peer.ErrWrongNode) {
					t.Error(err)
				}
				if n := strings.Count(c.nodes[2].log.String(), "level=ERROR"); n == 0 || n > 10 {
					t.Errorf("logged %d errors", n)
				}
				c.nodes[2].awaitLog(t, "wrong node")

				dns.publish(c.nodes...)
				c.send(2, 100)
				c.settle(c.nodes...)
				for _, leader := range c.nodes[:2] {
					check(t, c.client.Transfer(c.ctx(), leader.Address()))
					for _, n := range c.nodes {
						testenv.Eventually(t, "each node follows the leader", func() bool {
							l, _ := n.Client().Shard(0).Leader()
							return l.Address == leader.Address()
						})
					}
					c.send(1, 100)
				}
			})
		})
	}
}

// The second node's name reaches the third, which is empty. The second may hold a cluster's data.
func TestWrongNodeFoundsNothing(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c, dns := newNamedCluster(t)
		dns.records.Store(c.peers[1], c.nodes[2].opts.Listen)
		c.start(c.nodes[0], c.nodes[2])
		time.Sleep(3 * time.Second)
		if c.nodes[0].founded.Load() != 0 {
			t.Fatal("founded a cluster without an answer from one of the peers")
		}
		c.nodes[0].awaitDetail(t, peer.StateWaiting, "wrong node")
	})
}

func TestAliasesOfNodes(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c, dns := newNamedCluster(t)
		c.start(c.nodes...)
		c.settle(c.nodes...)
		balancer, turn := network.Address(), atomic.Int32{}
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			if address == balancer {
				address = c.peers[int(turn.Add(1))%len(c.peers)]
			}
			return dns.dial(ctx, address)
		}
		for _, peers := range [][]string{{balancer}, append([]string{balancer}, c.peers...)} {
			var log logBuffer
			c.connect(dial, peers...)
			c.client.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.send(1, 100)
			s, err := c.client.Status(c.ctx())
			check(t, err)
			if h := s.Health(); h.Reachable != 3 || len(s.Nodes) != 3 || h.Cause != "" || log.String() != "" {
				t.Errorf("with the peers %v: %+v, logged %q", peers, s, &log)
			}
		}
	})
}

func TestOldAddress(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c, dns := newNamedCluster(t)
		c.start(c.nodes...)
		c.settle(c.nodes...)
		n := c.nodes[2]
		c.stop(n)
		frozen, err := network.Listen(n.opts.Listen)
		check(t, err)
		old, address := n.opts.Advertise, network.Address()
		n.opts.Previous, n.opts.Advertise, n.opts.Peers = old, address, append(slices.Clone(c.peers[:2]), address)
		n.opts.Listen = network.Address()
		dns.publish(n)
		n.Host, err = Start(n.opts)
		if !errors.Is(err, peer.ErrSilent) {
			t.Fatalf("with a frozen process at the old address: %v", err)
		}
		check(t, frozen.Close())

		dns.records.Store(old, c.nodes[0].opts.Listen) // another node has its IP address
		c.start(n)
		n.awaitLog(t, "the cluster has this node's new address")

		c.stop(n) // a new name on the same machine: the old one reaches the node itself
		n.opts.Previous, n.opts.Advertise = address, network.Address()
		n.opts.Peers = append(slices.Clone(c.peers[:2]), n.opts.Advertise)
		dns.publish(n)
		c.start(n)
		c.send(1, 100)
		c.settle(c.nodes...)
	})
}

// The node that has the fence answers late, and two nodes that lack it would be a majority.
func TestFenceOfASlowNode(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c, dns := newNamedCluster(t)
		c.start(c.nodes...)
		c.settle(c.nodes...)
		slow, old := c.nodes[2], c.nodes[:2]
		c.stop(old...)
		check(t, slow.addFences([]peer.Fence{{Range: slow.Status().Range, Term: 1 << 20}}))
		until := time.Now().Add(6 * time.Second)
		for _, n := range old {
			n.log = logBuffer{}
			n.opts.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
				if address == slow.opts.Advertise && time.Now().Before(until) {
					<-ctx.Done()
					return nil, os.ErrDeadlineExceeded
				}
				return dns.dial(ctx, address)
			}
		}
		c.start(old...)
		c.awaitHeld(old...)
		for _, n := range old {
			if strings.Contains(n.log.String(), "state=running") {
				t.Errorf("%s ran its fenced replica", n.Address())
			}
		}
	})
}
