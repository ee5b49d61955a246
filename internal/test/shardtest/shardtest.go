// Package shardtest connects the shard.Peers of several shards in memory, without replication.
package shardtest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/memnet"
)

// Cluster implements shard.Cluster.
type Cluster struct {
	t       testing.TB
	network memnet.Network

	mu      sync.Mutex // guards below
	shards  shard.Map
	servers map[shard.ID]*httptest.Server
	peers   []*shard.Peers
}

// New returns a cluster with the given map, and no leaders.
func New(t testing.TB, m shard.Map) *Cluster {
	return &Cluster{t: t, shards: m, servers: map[shard.ID]*httptest.Server{}}
}

// Lead starts a leader for a range, in place of the shard's previous one. It leaves the map as it is.
// It takes no calls for a whole node; see Fleet for those that do.
func (c *Cluster) Lead(r shard.Range) *shard.Peers {
	c.Stop(r.From)
	p := shard.NewPeers(r, c)
	l, err := c.network.Listen(c.network.Address())
	if err != nil {
		c.t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: new(http.Server)}
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		c.mu.Lock()
		stopped := c.servers[r.From] != s
		c.mu.Unlock()
		if stopped { // Stop cannot close a connection that the server has not accepted yet
			panic(http.ErrAbortHandler)
		}
		p.ServeHTTP(w, q)
	})
	s.Start()
	c.t.Cleanup(func() {
		p.Close()
		s.CloseClientConnections()
		s.Close()
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers[r.From], c.peers = s, append(c.peers, p)
	return p
}

// Stop makes a shard unreachable.
func (c *Cluster) Stop(id shard.ID) {
	c.mu.Lock()
	s, peers := c.servers[id], c.peers
	delete(c.servers, id)
	c.mu.Unlock()
	if s == nil {
		return
	}
	s.CloseClientConnections()
	for _, p := range peers { // or a later call could take a connection whose end is not noticed yet
		(&http.Client{Transport: p.Transport()}).CloseIdleConnections()
	}
}

// Pause is Stop, after which resume makes the same leader reachable again.
func (c *Cluster) Pause(id shard.ID) (resume func()) {
	c.mu.Lock()
	s := c.servers[id]
	c.mu.Unlock()
	c.Stop(id)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.servers[id] = s
	}
}

// SetMap replaces the map.
func (c *Cluster) SetMap(m shard.Map) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards = m
}

// Map implements shard.Cluster.
func (c *Cluster) Map() shard.Map {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shards
}

// DialLeader implements shard.Cluster. It fails at once if the shard is stopped.
func (c *Cluster) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	c.mu.Lock()
	s := c.servers[id]
	c.mu.Unlock()
	if s == nil {
		return nil, errors.New("the shard is stopped")
	}
	return c.network.Dial(ctx, s.Listener.Addr().String())
}
