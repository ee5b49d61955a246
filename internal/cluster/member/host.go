// Package member runs the lifecycle of one cluster node. A Host founds or joins a cluster, and
// has a Member for each shard whose membership lists the node. A Member keeps its replica open,
// replaces its store by a snapshot when that is behind or damaged, runs the leader role during
// each term, and deletes the replica after its removal.
package member

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Host is a running node. Its methods may be called from any goroutine.
type Host struct {
	opts    Options
	address string
	data    *dataDirectory
	server  *peer.Server
	client  *peer.Client
	limiter *rate.Limiter // of all snapshots that it sends
	fencing fencing
	moved   moved
	losses  losses

	keepAddress func() error // see ownAddress.keep

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	failed  chan error
	recheck chan struct{} // a member has left, or covers less
	close   func() error
	leaving atomic.Bool
	empty   atomic.Bool // see peer.Status

	mu      sync.Mutex // guards below
	members map[shard.ID]*Member
	sorted  []*Member // the same; replaced with each change
	closed  error     // from closing the stores
}

// Start locks the data directory, opens the cluster port, and returns without waiting for the
// cluster. A node that has only shard 0 opens its store first.
func Start(o Options) (*Host, error) {
	o.Logger, o.Peers = cmp.Or(o.Logger, slog.Default()), slices.Sorted(slices.Values(o.Peers))
	o.SnapshotRate = cmp.Or(o.SnapshotRate, DefaultSnapshotRate)
	if err := o.checkPeers(); err != nil {
		return nil, err
	}
	own, err := thisMachine().awaitAddress(&o, readResolved(o.Data))
	if err != nil {
		return nil, err
	}
	address := own.address
	h := &Host{opts: o, address: address, failed: make(chan error, 1), recheck: make(chan struct{}, 1), members: make(map[shard.ID]*Member)}
	h.limiter = rate.NewLimiter(rate.Limit(o.SnapshotRate), int(o.SnapshotRate/burstsPerSecond+1))
	h.data, err = lockData(o.Data)
	if err != nil {
		return nil, err
	}
	h.keepAddress = sync.OnceValue(func() error { return own.keep(h.data) })
	if err := h.readMove(); err != nil {
		return nil, errors.Join(err, h.data.close())
	}
	h.server, err = peer.Listen(peer.ServerOptions{
		Listen: o.Listen, Address: address, Zone: o.Zone, Region: o.Region, Credentials: o.Credentials, Logger: o.Logger,
		Dev: o.Dev, Clock: o.Clock, Dialer: o.Dialer, Listener: o.Listener,
		Status: h.Status, Survey: h.surveyor(), Snapshot: h.sendSnapshot, Order: h.order, Quiesce: h.quiesce,
	})
	if err != nil {
		return nil, errors.Join(err, h.data.close())
	}
	h.client = h.server.NewClient(o.Peers)
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.close = sync.OnceValue(h.stop)
	h.server.Identify(h.data.marked().Cluster)
	h.server.MovedFrom(h.moved.Previous)
	if err := h.checkCopy(); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	h.startFencing()
	if err := h.openStored(); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	if expires := o.Credentials.Expires(); !expires.IsZero() && time.Until(expires) < 30*24*time.Hour {
		o.Logger.Warn("the cluster certificate expires soon; renew it", "expires", expires)
	}
	h.server.Start()
	h.running.Go(h.followMemberships)
	h.running.Go(h.completeMove)
	return h, nil
}

// openStored starts the members whose replicas are in the data directory, or the one that forms a cluster.
func (h *Host) openStored() error {
	if _, err := h.data.forgetJoins(); err != nil {
		return err
	}
	ids, err := h.data.stored()
	if err != nil {
		return err
	}
	if len(ids) > 0 && !slices.Equal(ids, []shard.ID{shard.Meta}) {
		h.open(unbounded, ids...)
		return nil
	}
	if len(ids) == 0 && h.data.marked().Cluster != 0 {
		return nil
	}
	m := h.newMember(shard.Meta, unbounded)
	m.forms = true
	store, err := m.openStore()
	if err != nil && !errors.Is(err, errNoStore) && !needsSnapshot(err) {
		return err
	}
	h.empty.Store(errors.Is(err, errNoStore))
	h.mu.Lock()
	defer h.mu.Unlock()
	h.add(m)
	h.running.Go(func() { m.run(store, err) })
	return nil
}

// open starts a member for each shard that has none. It does not wait.
func (h *Host) open(end shard.ID, ids ...shard.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range ids {
		if h.members[id] == nil && h.ctx.Err() == nil {
			m := h.newMember(id, end)
			h.add(m)
			h.running.Go(func() { m.run(m.openStore()) })
		}
	}
}

// add needs the lock.
func (h *Host) add(m *Member) {
	i, _ := slices.BinarySearchFunc(h.sorted, m, func(a, b *Member) int { return cmp.Compare(a.id, b.id) })
	h.members[m.id], h.sorted = m, slices.Concat(h.sorted[:i], []*Member{m}, h.sorted[i:])
}

func (h *Host) remove(m *Member) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.members, m.id)
	h.sorted = slices.DeleteFunc(slices.Clone(h.sorted), func(x *Member) bool { return x == m })
	signal(h.recheck)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// followPause, for each shard, is the least time between two passes of followMemberships over all
// shards. Their cost therefore has a limit, however many shards change.
const followPause = 100 * time.Microsecond

// followMemberships joins the shards that list or invite this node, and notifies the members that were removed.
func (h *Host) followMemberships() {
	for logged := time.Now().Add(time.Second - detailInterval); ; {
		changed := h.client.Changed()
		for _, r := range h.client.Map() {
			if m := h.Member(r.From); m != nil && m.removed() != nil {
				signal(m.check)
			} else if m == nil && h.listedIn(r.From) && !h.covers(r.From) && !h.leaving.Load() {
				h.open(r.To, r.From)
			}
		}
		if _, led := h.client.Shard(shard.Meta).Leader(); led && h.Placed() && h.data.marked().Cluster == 0 && len(h.Members()) == 0 {
			if err := h.joined(h.client.Cluster()); err != nil {
				h.fail(err)
			}
		}
		if len(h.Members()) == 0 && time.Since(logged) > detailInterval {
			if self := h.Status(shard.Meta).Node(h.address); self.State == peer.StateJoining {
				logged = time.Now()
				h.opts.Logger.Info("cluster node state", "state", self.State, "detail", self.Detail)
			}
		}
		var again <-chan time.Time
		if len(h.Members()) == 0 {
			again = time.After(formInterval)
		}
		timing.Sleep(h.ctx, followPause*time.Duration(len(h.client.Map())))
		select {
		case <-changed:
		case <-h.recheck:
		case <-again:
		case <-h.ctx.Done():
			return
		}
	}
}

func (h *Host) listedIn(id shard.ID) bool {
	members, invited := h.client.Shard(id).Members()
	return slices.Contains(members, h.address) || slices.Contains(invited, h.address)
}

// covers reports whether a member has the shard, or may yet make it by applying a split.
func (h *Host) covers(id shard.ID) bool {
	return slices.ContainsFunc(h.Members(), func(m *Member) bool {
		return m.id == id || (m.id < id && id < m.end() && !mutant.On(mutant.ShardJoinedBeforeSplit))
	})
}

// joined records the cluster that the node belongs to.
func (h *Host) joined(cluster replica.ID) error {
	if err := h.data.mark(marker{Cluster: cluster}); err != nil {
		return err
	}
	if err := h.keepAddress(); err != nil {
		return err
	}
	h.server.Identify(cluster)
	h.empty.Store(false)
	return nil
}

func (h *Host) fail(err error) {
	select {
	case h.failed <- err:
	default:
	}
}

// Placed reports whether replicas are placed on some of the nodes, as opposed to a cluster of one
// shard that all nodes keep.
func (h *Host) Placed() bool {
	return h.opts.Replicas != 0 || len(h.client.Map()) > 1 ||
		slices.ContainsFunc(h.Members(), func(m *Member) bool { return m.id != shard.Meta })
}

// Address returns this node's entry of Options.Peers.
func (h *Host) Address() string { return h.address }

// Client returns a client that speaks for this node. Close closes it.
func (h *Host) Client() *peer.Client { return h.client }

// Member returns that of a shard, or nil.
func (h *Host) Member(id shard.ID) *Member {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.members[id]
}

// Members returns all, in the order of their shards. Do not modify the result.
func (h *Host) Members() []*Member {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sorted
}

// Failed delivers the error that has stopped the node, if one does. Call Close afterwards. In a
// cluster of several shards, a replica that cannot go on stops alone.
func (h *Host) Failed() <-chan error { return h.failed }

// Leave prepares a planned stop. It returns once other nodes lead the shards that they can.
func (h *Host) Leave(ctx context.Context) error {
	h.leaving.Store(true)
	h.server.AnnounceStop()
	members := h.Members()
	failures := make([]error, len(members))
	var leaving sync.WaitGroup
	for i, m := range members {
		leaving.Go(func() { failures[i] = m.leave(ctx) })
	}
	leaving.Wait()
	return errors.Join(failures...)
}

// Close stops the node, and closes its stores and its port. A leader should call Leave first.
func (h *Host) Close() error { return h.close() }

func (h *Host) stop() error {
	h.mu.Lock()
	h.cancel()
	h.mu.Unlock()
	err := h.server.Close()
	h.running.Wait()
	h.client.Close()
	return errors.Join(err, h.closed, h.data.close())
}

// noteClosed keeps an error of the node's stop for Close.
func (h *Host) noteClosed(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		h.closed = errors.Join(h.closed, err)
	}
}
