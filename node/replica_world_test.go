package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// retryEvery is the pause before a test repeats a request that a cluster has refused.
const retryEvery = 50 * time.Millisecond

// trio is a cluster in this process, usually of three nodes. Node 0 founds it.
type trio struct {
	t       *testing.T
	configs []ReplicaConfig
	nodes   []*Replica // nil while stopped
	logs    []lockedBuffer
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// sortedListeners opens three loopback ports.
func sortedListeners(t *testing.T) (all []net.Listener, addresses []string) {
	t.Helper()
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b net.Listener) int { return strings.Compare(a.Addr().String(), b.Addr().String()) })
	for _, l := range all {
		addresses = append(addresses, l.Addr().String())
	}
	return all, addresses
}

// freeAddresses returns sorted addresses that nothing takes while their nodes are stopped.
func freeAddresses(t *testing.T, n int) (addresses []string) {
	t.Helper()
	for range n {
		port, err := child.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
	}
	slices.Sort(addresses)
	return addresses
}

func replicaConfig(t *testing.T, address string, peers []string) ReplicaConfig {
	c := ReplicaConfig{ClusterListen: address, Peers: peers}
	c.Config = Config{Data: t.TempDir(), Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Dev: true, Logger: quiet()}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize, c.Chat.PresenceToMembers = 8, 1<<20, true
	c.Media.ReserveBytes, c.DrainTimeout = 1<<20, 1 // the test's sessions do not close by themselves
	c.endWithin = testenv.Patience
	return c
}

func startTrio(t *testing.T, change func(i int, c *ReplicaConfig)) *trio {
	t.Helper()
	return startNodes(t, 3, change)
}

func startNodes(t *testing.T, n int, change func(i int, c *ReplicaConfig)) *trio {
	t.Helper()
	w := &trio{t: t, configs: make([]ReplicaConfig, n), nodes: make([]*Replica, n), logs: make([]lockedBuffer, n)}
	peers := freeAddresses(t, n)
	for i := range w.configs {
		w.configs[i] = replicaConfig(t, peers[i], peers)
		w.configs[i].Logger = slog.New(slog.NewTextHandler(&w.logs[i], nil))
		if change != nil {
			change(i, &w.configs[i])
		}
	}
	t.Cleanup(func() {
		for i := range w.nodes {
			if w.stop(i); t.Failed() {
				t.Logf("node %d:\n%s", i, &w.logs[i])
			}
		}
	})
	for i := range slices.Backward(w.nodes) {
		w.start(i)
	}
	w.awaitReady()
	return w
}

func (w *trio) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *trio) start(i int) {
	w.t.Helper()
	r, err := OpenReplica(w.configs[i])
	w.check(err)
	w.nodes[i] = r
}

func (w *trio) stop(i int) {
	if r := w.nodes[i]; r != nil {
		w.nodes[i] = nil
		if err := r.Close(); err != nil {
			w.t.Error(err)
		}
	}
}

// kill stops a node without a hand-over: the others find its cluster port closed.
func (w *trio) kill(i int) {
	w.t.Helper()
	w.check(w.nodes[i].host.Close())
	w.stop(i)
}

func (w *trio) awaitReady() {
	w.t.Helper()
	for _, r := range w.nodes {
		testenv.Eventually(w.t, "/readyz", func() bool {
			return r == nil || r.health().Status != "unready"
		})
	}
}

// leader waits until a node other than the excluded ones serves as the leader.
func (w *trio) leader(excluded ...int) (leader int) {
	w.t.Helper()
	testenv.Eventually(w.t, "a leader", func() bool {
		for leader = range w.nodes {
			if r := w.nodes[leader]; r != nil && r.leader() != nil && !slices.Contains(excluded, leader) {
				return true
			}
		}
		return false
	})
	return leader
}

func (w *trio) transfer(to int) {
	w.t.Helper()
	w.transferShard(shard.Meta, to)
}

// wantHandedOver checks that a stopped node no longer leads a shard. Only its successor is sure to know.
func (w *trio) wantHandedOver(id shard.ID, stopped int, voters ...int) {
	w.t.Helper()
	if !slices.ContainsFunc(voters, func(i int) bool { return w.nodes[i].host.Status(id).Leader != w.configs[stopped].ClusterListen }) {
		w.t.Errorf("the stopped node has not handed over shard %d", id)
	}
}

// tool sends a request to the leader's cluster port, as "parley cluster" does. It repeats
// the request while the leader is unavailable.
func (w *trio) tool(method, path, body string, header ...string) (int, string) {
	w.t.Helper()
	return w.toolAt(0, method, path, body, header...)
}

// toolAt is tool for the leader of any shard.
func (w *trio) toolAt(id shard.ID, method, path, body string, header ...string) (int, string) {
	w.t.Helper()
	credentials, err := peer.Load(w.configs[0].Credentials)
	w.check(err)
	client := peer.NewClient(w.configs[0].Peers, credentials)
	defer client.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), late)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return client.DialLeader(ctx, id)
	}}
	for {
		q, err := http.NewRequestWithContext(ctx, method, "http://leader"+path, strings.NewReader(body))
		w.check(err)
		for pair := range slices.Chunk(header, 2) {
			q.Header.Set(pair[0], pair[1])
		}
		var b []byte
		r, err := transport.RoundTrip(q)
		if err == nil {
			b, err = io.ReadAll(r.Body)
			err = errors.Join(err, r.Body.Close())
			if err == nil && r.StatusCode != http.StatusServiceUnavailable {
				return r.StatusCode, strings.TrimSpace(string(b))
			}
		}
		if !timing.Sleep(ctx, retryEvery) {
			w.t.Fatalf("%s %s: %s, %v", method, path, b, err)
		}
	}
}

// persist repeats a request while its error is retryable, as clients do.
func (d *device) persist(q *wire.Request) (m *wire.ServerMessage) {
	d.t.Helper()
	testenv.Eventually(d.t, "a final answer", func() bool {
		m = d.askOnce(q)
		return !parley.Code(m.GetError().GetCode()).Retry()
	})
	return m
}

func (d *device) text(conversation []byte, number uint32, text string) *wire.Request {
	return &wire.Request{
		Send: &wire.Send{Conversation: conversation, Stream: d.conn.Welcome().Stream, Number: number, Kind: wire.Kind_KIND_TEXT, Text: text},
	}
}

// partitioner forwards the connections to each node's cluster port, and can cut a node off.
type partitioner struct {
	running sync.WaitGroup

	mu   sync.Mutex
	cut  string // the address of the node that is cut off
	lost []net.Conn
}

// forward serves the port that the other nodes know a node by.
func (p *partitioner) forward(t *testing.T, front net.Listener, target string) {
	t.Cleanup(func() {
		_ = front.Close()
		p.cutOff("")
	})
	p.running.Go(func() {
		for {
			in, err := front.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.pipe(in, front.Addr().String(), target) })
		}
	})
}

func (p *partitioner) pipe(in net.Conn, to, target string) {
	defer func() { _ = in.Close() }()
	var hello []byte // it names the node that dials; gateways name none
	for b := make([]byte, 4096); !bytes.Contains(hello, []byte(`"purpose"`)); {
		n, err := in.Read(b)
		hello = append(hello, b[:n]...)
		if err != nil {
			return
		}
	}
	out, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	drops := func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.cut != "" && (to == p.cut || bytes.Contains(hello, []byte(`"address":"`+p.cut+`"`)) || !bytes.Contains(hello, []byte(`"address"`))) {
			p.lost = append(p.lost, in)
			return true
		}
		return false
	}
	pass := func(to net.Conn, from io.Reader) {
		defer func() { _, _ = in.Close(), out.Close() }()
		for b, lost := make([]byte, 32<<10), false; ; {
			n, err := from.Read(b)
			lost = lost || drops()
			if !lost && err == nil {
				_, err = to.Write(b[:n])
			}
			if err != nil {
				return
			}
		}
	}
	p.running.Go(func() { pass(in, out) })
	pass(out, io.MultiReader(bytes.NewReader(hello), in))
}

// cutOff silently drops the traffic of a node, and that of all gateways. An empty address
// ends that, and closes the connections that have lost data.
func (p *partitioner) cutOff(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.lost {
		_ = conn.Close()
	}
	p.cut, p.lost = address, nil
}
