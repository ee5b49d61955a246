package peer

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
)

// When the link to a node breaks while a third node still reaches both ends, that one relays the
// bytes. TLS and the handshake stay between the two ends. The watch of a node chooses the route
// for all connections to it, because only its pings show that a link is silent.

// route is how a process reaches a node.
type route struct {
	via    string          // the relay; "" for a direct connection
	ctx    context.Context // ends the connections when the route is replaced
	cancel context.CancelFunc
}

const (
	// A relayed node is dialled directly once per probeInterval, and used so after probesNeeded
	// successes in a row. Each change of route resets the connections.
	probeInterval = time.Second
	probesNeeded  = 3

	// relayedMax limits the connections that a node relays.
	relayedMax = 8192
)

func newRoute(via string) route {
	ctx, cancel := context.WithCancel(context.Background())
	return route{via, ctx, cancel}
}

// route accepts a nil receiver. An address that is not watched is dialled directly.
func (t *tracker) route(address string) route {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if w := t.watches[address]; w != nil {
			return w.route
		}
	}
	return route{ctx: context.Background()}
}

// relays returns the nodes that this process reaches directly, and that so reach an address.
func (t *tracker) relays(address string) (relays []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	self := t.client.self.Load().Address
	for other, w := range t.watches {
		if other != self && address != self && w.route.via == "" && slices.Contains(w.view.Reaches, address) {
			relays = append(relays, other)
		}
	}
	return relays
}

// reroute chooses the route after a watch has ended. A relay must have reached the node before
// and after a direct dial that failed, which rules out a node that is just starting or stopping.
func (t *tracker) reroute(address string, w *watch, before []string) {
	relays := slices.DeleteFunc(t.relays(address), func(relay string) bool { return !slices.Contains(before, relay) })
	t.mu.Lock()
	defer t.mu.Unlock()
	via := ""
	if w.route.via == "" && len(relays) > 0 && !mutant.On(mutant.RouteNeverRelays) {
		via = relays[rand.IntN(len(relays))] //nolint:gosec // spreads the load
	}
	if via != w.route.via {
		w.route.cancel()
		w.route = newRoute(via)
	}
}

// probe returns when the direct link to a node works again, or ctx ends.
func (t *tracker) probe(ctx context.Context, address string) {
	c := t.client
	for good := 0; good < probesNeeded && timing.Sleep(ctx, probeInterval); {
		conn, _, err := c.dialVia(ctx, c.logger(), "", address, c.hello(request{Purpose: forStatus}))
		good++
		if err != nil {
			good = 0
		} else {
			conn.Close()
		}
	}
	if ctx.Err() == nil {
		c.logger().Info("the direct link to a cluster node works again", "peer", address)
	}
}

// reaches returns the other nodes to which this one has a direct connection. It accepts a nil receiver.
func (t *tracker) reaches() []string {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.watches)), func(address string) bool {
		w := t.watches[address]
		return !w.connected || w.route.via != "" || address == t.client.self.Load().Address
	})
}

// Relayed returns the nodes that the client reaches only through another node, sorted.
func (c *Client) Relayed() (addresses []string) {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	for address, w := range t.watches {
		if w.connected && w.route.via != "" {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// relay connects a caller to the cluster port of a node that this one reaches, and to nothing else.
func (s *Server) relay(c *Conn, target string) error {
	defer s.relayed.Add(-1)
	if s.relayed.Add(1) > relayedMax || !slices.Contains(s.routes.Load().reaches(), target) {
		return s.answer(c, fmt.Errorf("%w: %s cannot relay to %s", parley.Unavailable, s.opts.Address, target))
	}
	far, err := s.dialer.connect(s.ctx, target)
	if err != nil {
		return s.answer(c, err)
	}
	defer abort(far)
	if err := s.answer(c, nil); err != nil {
		return err
	}
	near := c.release(s.ctx)
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the ends see any failure as a closed connection
		abort(to)
		abort(from)
	}
	var passing sync.WaitGroup
	defer passing.Wait()
	defer context.AfterFunc(s.ctx, func() { abort(far) })()
	passing.Go(func() { pass(far, near) })
	pass(near, far)
	return nil
}
