package clustersim

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/directory"
	"github.com/parleychat/parley/internal/shard/values"
)

// leases runs package directory. Each partition has one user, whose record is a replicated number, and
// each leader is their home. A cache stands for the leader of one more shard, and outlives all of them.
// It renews its leases one by one, and for all homes of a node together.
// It must never give a current record that lacks an acknowledged change.
type leases struct {
	cache   *directory.Cache[int] // nil in a seed without leases
	asked   *member               // whom the cache's calls reach
	sites   map[string]site       // by address
	written int
	settled [partitions]int // the last acknowledged number
}

// leaseTicks is shorter than an election, so that leases end within a run, and longer than the quickest hand-over.
const leaseTicks = 20

const leaseKey = "leased"

// site is what the homes of one process share.
type site struct {
	mount *mount
	node  *shard.Node
}

// home is the directory.Home of one term.
type home struct {
	*directory.Home[int]
	peers *shard.Peers
}

func userIn(p parley.PartitionID) parley.UserID { return parley.UserID{byte(p), 1} }

func leaseOptions(peers *shard.Peers) directory.Options[int] {
	return directory.Options[int]{
		Peers: peers, Lease: leaseTicks * replica.TickInterval,
		Place:     func(u parley.UserID) parley.PartitionID { return parley.PartitionID(u[0]) },
		PlaceName: func(n directory.Name) parley.PartitionID { return parley.PartitionID(n.Tenant) },
		Find:      func(directory.Name) parley.UserID { return parley.UserID{} },
	}
}

// leaseLink is the shard.Simulation of the cache or of a home.
type leaseLink struct {
	w       *world
	percent time.Duration // the speed of its clock
	address string
}

func (w *world) planLeases() {
	if w.chance(30) {
		link := leaseLink{w, pick(w, []time.Duration{95, 100, 105}), "cache"}
		peers := shard.NewPeers(shard.Range{From: partitions, To: partitions + 1}, link)
		peers.Transport().(*http.Transport).RegisterProtocol("http", link)
		w.leases.sites = map[string]site{}
		w.leases.cache = directory.NewCache(context.Background(), leaseOptions(peers))
		for _, n := range w.nodes {
			for _, p := range n.members {
				if p != nil && p.led != nil {
					p.startHome()
				}
			}
		}
	}
}

func (p *member) startHome() {
	if p.w.leases.cache == nil {
		return
	}
	address, sites := p.node.address, p.w.leases.sites
	if sites[address].mount != p.mount {
		sites[address] = site{p.mount, shard.NewNode(leaseLink{p.w, 100, address})}
	}
	o := leaseOptions(sites[address].node.Lead(p.serves))
	h := &home{peers: o.Peers}
	o.Confirm = func() error {
		if p.home != h { // a real one's life has ended
			return parley.Stopping
		}
		return p.w.call(p, func(context.Context) error { return table{p}.Confirm() })
	}
	o.Read = func(u parley.UserID) directory.Record[int] {
		return directory.Record[int]{ID: u, Name: directory.Name{Subject: u.String()}, Value: p.w.numberAt(p, leaseKey)}
	}
	h.Home = directory.NewHome(context.Background(), o)
	p.home = h
}

// Map implements shard.Cluster. It agrees with the leader that is asked, however outdated that is.
func (l leaseLink) Map() shard.Map {
	m := shard.NewMap(partitions+1, partitions)
	if p := l.w.leases.asked; p != nil {
		return m.With(p.serves)
	}
	return m
}

// DialLeader implements shard.Cluster. RoundTrip takes its place.
func (leaseLink) DialLeader(context.Context, shard.ID) (net.Conn, error) {
	return nil, shard.ErrUnreachable
}

// Address implements shard.Nodes.
func (l leaseLink) Address() string { return l.address }

// DialNode implements shard.Nodes. RoundTrip takes its place.
func (leaseLink) DialNode(context.Context, string) (net.Conn, error) {
	return nil, shard.ErrUnreachable
}

// Now implements shard.Simulation. A monotonic clock has no skew.
func (l leaseLink) Now() time.Time {
	return epoch.Add(time.Duration(l.w.now) * stepTime * l.percent / 100)
}

// Wait implements shard.Simulation. The cache goes on meanwhile.
func (l leaseLink) Wait() bool {
	if l.w.chance(3) {
		l.w.lookUp()
	}
	return l.w.calling.drive()
}

// RoundTrip serves a call of the cache.
func (l leaseLink) RoundTrip(r *http.Request) (*http.Response, error) {
	p, response := l.w.leases.asked, httptest.NewRecorder()
	peers := p.home.peers
	if strings.HasPrefix(r.URL.Host, "node") {
		peers = peers.Node().Peers()
	}
	err := l.w.call(p, func(context.Context) error { peers.ServeHTTP(response, r); return nil })
	if err != nil || response.Code != http.StatusOK {
		return nil, shard.ErrUnreachable
	}
	return response.Result(), nil
}

func (w *world) useLeases() {
	switch l := &w.leases; {
	case l.cache == nil || !w.clients.active:
	case w.chance(3):
		w.lookUp()
	case w.random.IntN(70) == 0:
		w.changeUsers()
	}
}

// lookUp has the cache read a user, or only renew its lease, at any member that believes that it leads.
func (w *world) lookUp() {
	l, p := &w.leases, w.believedLeader(w.anyShard())
	l.asked = p
	if p == nil || p.home == nil {
		return
	}
	at := p.serves.From + parley.PartitionID(w.random.IntN(int(p.serves.To-p.serves.From)))
	if l.cache.Peek(userIn(at)) != nil && w.chance(40) {
		l.cache.Renew(p.node.address)
	} else if _, current := l.cache.Get(userIn(at)); current {
		_, _ = l.cache.Find(context.Background(), []directory.Name{{Tenant: parley.TenantID(at), Subject: "nobody"}}) // a fault may stop it
	} else {
		_ = l.cache.Load(context.Background(), []parley.UserID{userIn(at)}, false) // likewise
	}
}

// changeUsers changes the users of a shard as chat.Service does.
func (w *world) changeUsers() {
	l, p := &w.leases, w.leader(w.anyShard())
	if p == nil || p.home == nil {
		return
	}
	l.written++
	err := w.call(p, func(ctx context.Context) error {
		if err := (table{p}).Set(values.Value{Key: leaseKey, Value: []byte(strconv.Itoa(l.written))}); err != nil {
			return err
		}
		for at := p.serves.From; at < p.serves.To; at++ {
			p.home.Changed(userIn(at))
		}
		w.callEnds = w.after(leaseTicks + 5)
		return p.home.Settle(ctx)
	})
	if err == nil {
		w.event(p, "changes settled with lease holders", l.written)
		mark(&l.settled, p.serves, l.written)
		w.checkLeases()
	}
}

func (w *world) checkLeases() {
	l := &w.leases
	for at := parley.PartitionID(0); at < partitions && l.cache != nil && w.clients.active; at++ {
		if l.cache.Peek(userIn(at)) == nil {
			continue
		}
		if r, current := l.cache.Get(userIn(at)); current {
			w.counts["reads under a lease"]++
			if r.Value < l.settled[at] {
				w.fail("a cache has change %d of partition %d under a lease, but %d was acknowledged", r.Value, at, l.settled[at])
			}
		}
	}
}
