package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// tracker follows the leaders of all shards. It watches every node on a connection of its own, so that a new
// leader announces itself, and a silent node delays nothing.
type tracker struct {
	client  *Client
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	shardMap atomic.Pointer[shard.Map]

	mu      sync.Mutex // guards below
	watches map[string]*watch
	changed chan struct{} // closed and replaced with each change
	cluster replica.ID    // that a client without one of its own follows
	groups  map[shard.ID]*group
	led     int            // the groups of which a view knows a leader
	named   map[string]int // how often the views name each address
	renamed bool           // an address has entered or left named since followNodes
}

// group is what is known of one shard.
type group struct {
	views   map[*watch]shardView
	term    term
	led     bool          // a view knows a leader
	newest  shardView     // the one with the newest membership
	changed chan struct{} // closed when its leader may have changed; nil if nobody waits
}

// watch is what is known of one node.
type watch struct {
	view      view // without Shards, which are in the groups
	shards    map[shard.ID]struct{}
	address   string
	connected bool
	began     time.Time
	lost      time.Time // when its connection ended; zero while it has one
	loss      Loss      // how it ended
	err       error     // why there is no connection
	route     route
	cancel    context.CancelFunc
}

// term is the newest one in which a node knows a leader.
type term struct {
	cluster     replica.ID
	number      uint64
	current     context.Context // ends with the term
	connections context.Context // ends deposedGrace later
	end         func()
}

type leader struct {
	term
	address      string // "" if there is none
	zone, region string
}

// deposedGrace lets a leader that has handed over deliver its last answers, also from another region.
const deposedGrace = 250 * time.Millisecond

func (t *tracker) init(c *Client) {
	t.client, t.watches, t.changed = c, make(map[string]*watch), make(chan struct{})
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.groups, t.named = make(map[shard.ID]*group), make(map[string]int)
	t.name(c.peers, 1)
}

func (t *tracker) close() {
	t.mu.Lock()
	t.cancel()
	t.notify()
	t.notifyGroups()
	t.mu.Unlock()
	t.running.Wait()
}

func (t *tracker) notify() {
	close(t.changed)
	t.changed = make(chan struct{})
}

func (t *tracker) notifyGroups() {
	for _, g := range t.groups {
		g.notify()
	}
}

func (t *tracker) clusterID() replica.ID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return cmp.Or(t.client.self.Load().Cluster, t.cluster)
}

// start watches the client's peers at its first use. The caller holds the lock.
func (t *tracker) start() {
	if len(t.watches) == 0 {
		for _, address := range t.client.peers {
			t.watch(address)
		}
	}
}

// leader returns a shard's current one, and a channel that is closed when it may have changed. It
// fails after close, and while all other nodes refuse this client.
func (t *tracker) leader(id shard.ID, serving bool) (l leader, changed <-chan struct{}, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return l, nil, net.ErrClosed
	}
	t.start()
	g := t.group(id)
	l.term = g.term
	if g.changed == nil {
		g.changed = make(chan struct{})
	}
	for w, v := range g.views {
		if v.Term == l.number && v.Leads && (v.Serving || !serving) {
			l.address, l.zone, l.region = w.address, w.view.Zone, w.view.Region
			return l, g.changed, nil
		}
	}
	accepted := false
	for address, w := range t.watches {
		if refusal(w.err) != nil {
			err = w.err
		} else if address != t.client.self.Load().Address {
			accepted = true
		}
	}
	if accepted {
		err = nil
	}
	return l, g.changed, err
}

// explain says why a shard has no leader.
func (t *tracker) explain(id shard.ID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := errors.New("the cluster has no reachable leader")
	if m := t.shardMap.Load(); id != shard.Meta || (m != nil && len(*m) > 1) {
		err = fmt.Errorf("shard %d has no reachable leader", id)
	}
	for _, address := range slices.Sorted(maps.Keys(t.watches)) {
		if w := t.watches[address]; w.err != nil {
			err = fmt.Errorf("%w; %w", err, w.err)
		}
	}
	return err
}

// settleMax is how long settle waits for a node that neither answers nor refuses.
const settleMax = time.Second

// settle waits until the first attempt to watch each known node has had a result.
func (t *tracker) settle(ctx context.Context) {
	for t.unsettled() && timing.Sleep(ctx, time.Millisecond) {
	}
}

func (t *tracker) unsettled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start()
	for _, w := range t.watches {
		if !w.connected && w.err == nil && time.Since(w.began) < settleMax {
			return true
		}
	}
	return false
}

// watchesMax limits the nodes that a client watches.
const watchesMax = 1024

// watch starts to watch an address, unless that is done already.
func (t *tracker) watch(address string) {
	if t.watches[address] != nil || len(t.watches) >= watchesMax || t.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithCancel(t.ctx)
	w := &watch{address: address, shards: make(map[shard.ID]struct{}), cancel: cancel, began: time.Now(), route: newRoute("")}
	t.watches[address] = w
	t.running.Go(func() {
		for wait := time.Duration(0); timing.Sleep(ctx, wait); {
			began, relays := time.Now(), t.relays(address)
			dialled, err := t.follow(ctx, address, w)
			t.update(w, view{}, err)
			if dialled || refusal(err) != nil {
				relays = nil
			}
			t.reroute(address, w, relays)
			if time.Since(began) > silenceMax {
				wait = 0
			}
			wait = backoff(wait, err)
		}
	})
}

// follow receives a node's views until the connection fails, or a relay is no longer needed.
func (t *tracker) follow(ctx context.Context, address string, w *watch) (dialled bool, err error) {
	c, other, err := t.client.open(ctx, address, request{Purpose: forWatch, Deltas: true})
	if err != nil {
		return false, err
	}
	defer c.Close()
	var probing sync.WaitGroup
	defer probing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if via := t.route(address).via; via != "" {
		t.client.logger().Warn("no direct link to a cluster node; using a relay", "peer", address, "relay", via)
		probing.Go(func() {
			t.probe(ctx, address)
			cancel()
		})
	}
	defer context.AfterFunc(ctx, c.Close)()
	for c.timeout = silenceMax; ; {
		var v view
		if err := c.Receive(&v); err != nil {
			return true, fmt.Errorf("%s: %w", address, err)
		}
		if !other.is(address) && (v.names(address) || t.isNode(address, other.Address)) { // the handshake took it for an alias
			return true, fmt.Errorf("%s: %w", address, wrongNode(address, other.Address))
		}
		c.in = nil
		if !t.update(w, v, nil) {
			return true, fmt.Errorf("%s: it has joined cluster %v", address, v.Cluster) // the next handshake is refused
		}
	}
}
