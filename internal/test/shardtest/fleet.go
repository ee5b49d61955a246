package shardtest

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/shard"
)

// Fleet is a cluster whose nodes each lead several shards. It has no sockets, so it works in
// package synctest, and it counts the calls.
type Fleet struct {
	t     testing.TB
	nodes []*shard.Node

	mu     sync.Mutex // guards below
	shards shard.Map
	hosts  map[string]*host // by shard.Host, or a node's address
	calls  map[string]int
}

// host is a leader or a node. The end of ctx fails its calls.
type host struct {
	peers *shard.Peers
	ctx   context.Context
	stop  context.CancelFunc
}

// NewFleet returns nodes without leaders. Those that are listed as unnamed have no address, and take no calls for a whole node.
func NewFleet(t testing.TB, m shard.Map, nodes int, unnamed ...int) *Fleet {
	f := &Fleet{t: t, shards: m, hosts: map[string]*host{}, calls: map[string]int{}}
	for i := range nodes {
		link := fleetLink{f, ""}
		if !slices.Contains(unnamed, i) {
			link.address = "node" + strconv.Itoa(i)
		}
		n := shard.NewNode(link)
		n.Peers().Transport().(*http.Transport).RegisterProtocol("http", link)
		t.Cleanup(n.Close)
		f.nodes = append(f.nodes, n)
		f.Connect(i)
	}
	return f
}

func nodeHost(node int) string {
	return "node-" + hex.EncodeToString([]byte("node"+strconv.Itoa(node)))
}

// set replaces what serves a host name. p may be nil.
func (f *Fleet) set(name string, p *shard.Peers) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if h := f.hosts[name]; h != nil {
		h.stop()
		delete(f.hosts, name)
	}
	if p != nil {
		ctx, stop := context.WithCancel(f.t.Context())
		f.hosts[name] = &host{p, ctx, stop}
	}
}

// Lead starts a leader on a node, in place of the shard's previous one.
func (f *Fleet) Lead(node int, r shard.Range) *shard.Peers {
	p := f.nodes[node].Lead(r)
	f.set(shard.Host(r.From), p)
	return p
}

// Stop makes a shard unreachable. Its node still answers for it.
func (f *Fleet) Stop(id shard.ID) { f.set(shard.Host(id), nil) }

// Disconnect fails the calls for a whole node, until Connect. Its leaders still answer.
func (f *Fleet) Disconnect(node int) { f.set(nodeHost(node), nil) }

// Connect undoes Disconnect.
func (f *Fleet) Connect(node int) { f.set(nodeHost(node), f.nodes[node].Peers()) }

// SetMap replaces the map.
func (f *Fleet) SetMap(m shard.Map) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.shards = m
}

// TakeCalls returns how often each method was called since the last TakeCalls.
func (f *Fleet) TakeCalls() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	calls := f.calls
	f.calls = map[string]int{}
	return calls
}

// fleetLink is the shard.Nodes of one node. RoundTrip takes the place of its dials.
type fleetLink struct {
	fleet   *Fleet
	address string
}

func (l fleetLink) Address() string { return l.address }

func (l fleetLink) Map() shard.Map {
	l.fleet.mu.Lock()
	defer l.fleet.mu.Unlock()
	return l.fleet.shards
}

func (fleetLink) DialLeader(context.Context, shard.ID) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

func (fleetLink) DialNode(context.Context, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

func (l fleetLink) RoundTrip(r *http.Request) (*http.Response, error) {
	f := l.fleet
	f.mu.Lock()
	h := f.hosts[r.URL.Host]
	f.calls[strings.TrimPrefix(r.URL.Path, shard.Path)]++
	f.mu.Unlock()
	if h == nil {
		return nil, shard.ErrUnreachable
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	response, done := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(done)
		h.peers.ServeHTTP(response, r.WithContext(ctx))
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	if err := cmp.Or(h.ctx.Err(), ctx.Err()); err != nil {
		return nil, err
	}
	return response.Result(), nil
}
