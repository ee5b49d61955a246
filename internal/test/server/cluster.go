package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// FreeAddress returns a loopback address that stays free while its process is down.
func FreeAddress() string {
	port, err := child.FreePort()
	if err != nil {
		panic(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// Layout returns the cluster that PARLEY_SHARDS and PARLEY_NODES (default 3) ask a suite to use
// instead of a standalone server, or zeros. It panics on a bad value.
func Layout() (shards, nodes int) {
	if os.Getenv("PARLEY_SHARDS") == "" {
		return 0, 0
	}
	shards, _ = strconv.Atoi(os.Getenv("PARLEY_SHARDS"))
	nodes, _ = strconv.Atoi(cmp.Or(os.Getenv("PARLEY_NODES"), "3"))
	if shards < 1 || nodes < 1 {
		panic("PARLEY_SHARDS and PARLEY_NODES must be positive numbers")
	}
	return shards, nodes
}

// Cluster is nodes and gateways with mutual TLS and a shared media store. Their addresses stay the
// same over restarts.
type Cluster struct {
	Dir                string // has the data directories node1, node2 and so on
	Credentials, Media string // directories
	Binary             string // of the processes and commands that are added next; default: Binary()
	Peers              []string
	Nodes, Gateways    Group
	Client             *peer.Client // of the cluster ports; set with the first nodes

	credentials *peer.Credentials
}

// NewCluster returns a cluster without nodes. It uses the credentials in dir/credentials, and
// creates them if they are missing.
func NewCluster(dir string) (c *Cluster, err error) {
	c = &Cluster{Dir: dir, Credentials: filepath.Join(dir, "credentials"), Media: filepath.Join(dir, "media")}
	if err := os.MkdirAll(c.Media, 0o700); err != nil {
		return nil, err
	}
	if _, err := os.Stat(c.Credentials); err != nil {
		if err := peer.Create(c.Credentials); err != nil {
			return nil, err
		}
	}
	c.credentials, err = peer.Load(c.Credentials)
	return c, err
}

// StartCluster starts nodes for the duration of a test, and waits until they are ready.
func StartCluster(t testing.TB, nodes int, flags ...string) *Cluster {
	t.Helper()
	c, err := NewCluster(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for _, n := range c.AddNodes(nodes, flags...) {
		Start(t, n)
	}
	if err := c.Nodes.AwaitReady(); err != nil {
		t.Fatal(err)
	}
	return c
}

// AddNodes returns new nodes that are not started yet. Those of the first call found the cluster.
func (c *Cluster) AddNodes(count int, flags ...string) (added Group) {
	for range count {
		c.Peers = append(c.Peers, FreeAddress())
	}
	for _, address := range c.Peers[len(c.Nodes):] {
		name, public := fmt.Sprint("node", len(c.Nodes)+1), FreeAddress()
		own := []string{"--listen", public, "--cluster-listen", address, "--media-store", c.Media, "--media-reserve", "16MiB"}
		n := Serve(filepath.Join(c.Dir, name), slices.Concat(own, c.Flags(), flags)...)
		n.Name, n.Binary, n.Address, n.Peer = name, c.Binary, public, address
		c.Nodes, added = append(c.Nodes, n), append(added, n)
	}
	if c.Client == nil {
		c.Client = peer.NewClient(c.Peers, c.credentials)
		c.Client.Logger = slog.New(slog.DiscardHandler)
	}
	return added
}

// AddGateway returns a new gateway that is not started yet.
func (c *Cluster) AddGateway(flags ...string) *Process {
	g := &Process{Name: fmt.Sprint("gateway", len(c.Gateways)+1), Binary: c.Binary, Address: FreeAddress()}
	g.Args = slices.Concat([]string{"gateway", "--name", g.Name, "--listen", g.Address, "--admin-listen", "127.0.0.1:0"}, c.Flags(), flags)
	c.Gateways = append(c.Gateways, g)
	return g
}

// Flags returns the flags that name the cluster's addresses and credentials.
func (c *Cluster) Flags() []string {
	return []string{"--peers", strings.Join(c.Peers, ","), "--cluster-credentials", c.Credentials}
}

// Run runs a parley command against the cluster, and returns its standard output.
func (c *Cluster) Run(ctx context.Context, args ...string) (string, error) {
	return (&Process{Binary: c.Binary, Args: slices.Concat(args, c.Flags())}).Run(ctx)
}

// Close kills all processes.
func (c *Cluster) Close() {
	if c.Client != nil {
		c.Client.Close()
	}
	slices.Concat(c.Nodes, c.Gateways).Kill()
}

// Leader returns the leader of a cluster with one shard, or an error unless all nodes are ready voters.
func (c *Cluster) Leader(ctx context.Context) (*Process, error) {
	status, err := c.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if status.Leader != status.Self {
		return nil, errors.New("no leader answers")
	}
	for _, n := range c.Nodes {
		s := status.Node(n.Peer)
		votes := s.Role == peer.RoleLeader || s.Role == peer.RoleFollower
		if !votes || !s.Reachable || s.Suspect || s.Unfit || s.State != peer.StateRunning {
			return nil, fmt.Errorf("%s is not a working voter: %+v", n.Name, s)
		}
	}
	return c.Nodes[slices.Index(c.Peers, status.Leader)], c.Nodes.each((*Process).Ready)
}

// AwaitLeader waits until Leader succeeds.
func (c *Cluster) AwaitLeader(ctx context.Context) (leader *Process, err error) {
	if err := c.Nodes.AwaitReady(); err != nil {
		return nil, err
	}
	err = Await(func() (err error) {
		leader, err = c.Leader(ctx)
		return err
	})
	return leader, err
}

// LeaderClient returns an HTTP client that sends every request to the cluster port of a shard's leader.
func (c *Cluster) LeaderClient(id shard.ID) *http.Client {
	return &http.Client{Timeout: Patience, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return c.Client.DialLeader(ctx, id) },
	}}
}

// Plan returns the placement controller's report.
func (c *Cluster) Plan(ctx context.Context) (r *placement.Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err = Request(ctx, c.LeaderClient(shard.Meta), http.MethodGet, "http://leader"+placement.Path, "", "", &r)
	return r, err
}

// AwaitShards waits until the given number of shards is placed and all nodes are ready.
func (c *Cluster) AwaitShards(ctx context.Context, shards int) error {
	return Await(func() error {
		r, err := c.Plan(ctx)
		if err != nil {
			return err
		}
		if r.Pending || len(r.Shards) != shards {
			return fmt.Errorf("%d shards, with the steps %+v left", len(r.Shards), r.Steps)
		}
		return c.Nodes.each((*Process).Ready)
	})
}
