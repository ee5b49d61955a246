package resize

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/memnet"
	"github.com/parleychat/parley/internal/test/testenv"
)

var quiet = slog.New(slog.DiscardHandler)

// fleet has five places for nodes, with real stores, Raft and placement on a network in memory.
type fleet struct {
	t                *testing.T
	network          memnet.Network
	shards, replicas int
	addresses, dirs  []string
	hosts            []*member.Host // nil while stopped
	stops            []func()
	table            *table
	size             int    // Cluster.Size
	only             string // Cluster.Only
}

// table stands in for the replicated values of shard 0.
type table struct {
	values.Reader
	stored sync.Map
}

func (t *table) Confirm() error { return nil }

func (t *table) Get(key string) ([]byte, error) {
	value, _ := t.stored.Load(key)
	b, _ := value.([]byte)
	return b, nil
}

func (t *table) Set(changes ...values.Value) error {
	for _, v := range changes {
		t.stored.Store(v.Key, v.Value)
	}
	return nil
}

type store struct{ e *engine.Engine }

func (s store) Engine() *engine.Engine { return s.e }
func (s store) Close() error           { return s.e.Close() }

// simulate runs a test on a cluster that its first n nodes have founded.
func simulate(t *testing.T, n, shards int, test func(*testing.T, *fleet)) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		f := &fleet{t: t, shards: shards, hosts: make([]*member.Host, 5), stops: make([]func(), 5), table: &table{}}
		if shards > 1 {
			f.replicas = 3
		}
		for range f.hosts {
			f.addresses, f.dirs = append(f.addresses, f.network.Address()), append(f.dirs, t.TempDir())
		}
		t.Cleanup(func() { f.stop(0, 1, 2, 3, 4) })
		f.start(n, []int{0, 1, 2, 3, 4}[:n]...)
		f.settle(n)
		test(t, f)
	})
}

func (f *fleet) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// start runs nodes as with --cluster-join, and the first size addresses as --peers.
func (f *fleet) start(size int, nodes ...int) {
	f.t.Helper()
	for _, i := range nodes {
		open := func(dir string, replicated bool) (*engine.Engine, error) {
			return engine.Open(vfs.Default, dir, engine.Plain{},
				engine.Options{Replicated: replicated, Partitions: 2, HeadSize: 256 << 10, Logger: quiet})
		}
		peers, started := f.addresses[:size], make(chan struct{})
		var host *member.Host
		f.check(member.ForgetCluster(f.dirs[i]))
		host, err := member.Start(member.Options{
			Data: f.dirs[i], Listen: peers[i], Advertise: peers[i], Peers: peers, Replicas: f.replicas,
			Dialer: f.network.Dial, Listener: f.network.Listen, Logger: quiet,
			Open: func(_ shard.ID, dir string) (member.Store, error) {
				e, err := open(dir, true)
				return store{e}, err
			},
			Found: func(addresses []string) error {
				e, err := open(f.dirs[i], false)
				if err != nil {
					return err
				}
				return replica.Found(context.Background(), vfs.Default, f.dirs[i], e, addresses, true, rand.Reader, nil)
			},
			Lead: func(s member.Store, term *replica.Term, serve func(http.Handler)) {
				<-started
				f.lead(host.Client(), peers, engine.Owned(s.Engine()).From, term, serve)
			},
		})
		f.check(err)
		close(started)
		ctx, cancel := context.WithCancel(context.Background())
		var joining sync.WaitGroup
		joining.Go(func() { Cluster{Client: host.Client(), Peers: peers, Replicas: f.replicas}.Join(ctx, peers[i], quiet) })
		f.hosts[i], f.stops[i] = host, func() { cancel(); joining.Wait() }
	}
}

func (f *fleet) lead(client *peer.Client, peers []string, id shard.ID, term *replica.Term, serve func(http.Handler)) {
	mux := http.NewServeMux()
	mux.HandleFunc(peer.SplitPath, func(w http.ResponseWriter, r *http.Request) {
		at, _ := strconv.ParseUint(r.URL.Query().Get("at"), 10, 16)
		if err := term.Split(r.Context(), parley.PartitionID(at)); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	if id == shard.Meta {
		c := placement.Start(placement.Options{
			Cluster: placement.Peers{Client: client}, Incarnation: 1, Table: f.table, Logger: quiet,
			Peers: peers, Shards: f.shards, Replicas: f.replicas,
		})
		defer c.Close()
		mux.Handle(placement.Path, c)
	}
	serve(mux)
	<-term.Done()
}

func (f *fleet) stop(nodes ...int) {
	for _, i := range nodes {
		if host := f.hosts[i]; host != nil {
			f.stops[i]()
			f.hosts[i] = nil
			if err := host.Close(); err != nil {
				f.t.Errorf("close node %d: %v", i, err)
			}
		}
	}
}

// roll restarts the first three nodes one by one, with other peers.
func (f *fleet) roll(size int) {
	for i := 2; i >= 0; i-- {
		f.stop(i)
		f.start(size, i)
		time.Sleep(3 * time.Second)
	}
}

// tool calls use with a new client of the first n nodes.
func (f *fleet) tool(n int, use func(Cluster)) {
	client := peer.Dialer(f.network.Dial).NewClient(f.addresses[:n], nil)
	client.Logger = quiet
	defer client.Close()
	use(Cluster{Client: client, Peers: f.addresses[:n], Replicas: f.replicas, Size: f.size, Only: f.only})
}

func (f *fleet) shrink(n int) (done Shrunk, err error) {
	f.tool(n, func(c Cluster) { done, err = c.Shrink(f.t.Context(), 5*time.Second, func(_, _ string) {}) })
	return done, err
}

// settle waits until the first n nodes, and no others, have replicas, and nothing changes.
func (f *fleet) settle(n int) (r report) {
	f.t.Helper()
	f.tool(3, func(c Cluster) {
		for end := time.Now().Add(time.Minute); ; time.Sleep(pollEvery) {
			var err error
			var holders []string
			r, err = c.plan(f.t.Context(), nil)
			settled := err == nil && !r.Pending && len(r.Shards) == f.shards
			for _, s := range r.Shards {
				holders = append(holders, s.Replicas...)
				settled = settled && len(s.Replicas) >= 3 && len(s.Joining)+len(s.Down) == 0
			}
			if slices.Sort(holders); settled && slices.Equal(slices.Compact(holders), f.addresses[:n]) {
				return
			} else if time.Now().After(end) {
				f.t.Fatalf("the cluster does not settle on %d nodes: %+v, %v", n, *r.Report, err)
			}
		}
	})
	return r
}

func eachLayout(t *testing.T, n int, test func(*testing.T, *fleet)) {
	t.Parallel()
	for _, shards := range []int{1, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) { simulate(t, n, shards, test) })
	}
}
