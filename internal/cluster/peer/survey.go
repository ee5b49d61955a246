package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley/internal/shard"
)

// Scope says which replicas a status request concerns.
type Scope string

// The scopes of a status request.
const (
	ScopeShard   Scope = "shard"   // one shard, without the list of the node's replicas
	ScopeLeaders Scope = "leaders" // shard 0, and every replica that is not a running follower
	ScopeAll     Scope = "all"
)

// Covers reports whether a survey reports on a replica. That of shard 0 is reported in any case.
func (s Scope) Covers(h Hosted) bool {
	return h.From != shard.Meta && (s == ScopeAll || h.State != StateRunning || h.Role != RoleFollower)
}

// Machine is what a node adds about itself to the first status of a survey.
type Machine struct {
	Started  int64 `json:"started"`   // when its process did, in Unix microseconds
	DiskFree int64 `json:"disk_free"` // in bytes; both are 0 if they are unknown
	DiskSize int64 `json:"disk_size"`
	More     int   `json:"more"` // the number of statuses that follow
}

// Usage is what a leader adds about its shard in a survey.
type Usage struct {
	Bytes    int64  `json:"bytes"`    // of messages on its disk
	Commands uint64 `json:"commands"` // that it has applied since it opened the store
}

// sendStatus answers a status request.
func (s *Server) sendStatus(c *Conn, h *hello) error {
	if h.Scope == "" || s.opts.Survey == nil {
		return c.Send(s.opts.Status(h.Shard))
	}
	for _, status := range s.opts.Survey(h.Shard, h.Scope) {
		if err := c.Send(status); err != nil {
			return err
		}
	}
	return nil
}

// Survey is what nodes have said about all their replicas.
type Survey struct {
	Nodes  []Answer // by address; each has the node's status for shard 0
	shards map[shard.ID][]Answer
}

// Survey asks every node that the client knows, and some more, with one request each.
// No raft group does any work for it.
func (c *Client) Survey(ctx context.Context, scope Scope, more ...string) *Survey {
	c.tracker.settle(ctx)
	c.tracker.mu.Lock()
	addresses := slices.AppendSeq(slices.Clone(more), maps.Keys(c.tracker.watches))
	c.tracker.mu.Unlock()
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	s := &Survey{Nodes: make([]Answer, len(addresses)), shards: make(map[shard.ID][]Answer)}
	all := make([][]*Status, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			s.Nodes[i].Address = address
			all[i], s.Nodes[i].Err = c.survey(ctx, address, scope)
			if s.Nodes[i].Err == nil {
				s.Nodes[i].Status = all[i][0]
			}
		})
	}
	asking.Wait()
	for i, statuses := range all {
		for _, status := range statuses {
			s.shards[status.Range.From] = append(s.shards[status.Range.From], Answer{addresses[i], status, nil})
		}
	}
	return s
}

func (c *Client) survey(ctx context.Context, address string, scope Scope) ([]*Status, error) {
	conn, _, err := c.open(ctx, address, request{Purpose: forStatus, Scope: scope})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	first, err := receiveStatus(conn, address)
	if err != nil {
		return nil, err
	}
	all := []*Status{first}
	if first.Machine == nil { // it takes part in a restore, and has no replicas
		return all, nil
	}
	for range first.Machine.More {
		s, err := receiveStatus(conn, address)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func receiveStatus(c *Conn, address string) (*Status, error) {
	s := &Status{}
	if err := c.Receive(s); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	if s.Node(s.Self) == nil {
		return nil, fmt.Errorf("%s: its status does not list the node itself", address)
	}
	return s, nil
}

// Node returns the answer of the node at an address, or nil if it was not asked.
func (s *Survey) Node(address string) *Answer {
	byAddress := func(a Answer, address string) int { return strings.Compare(a.Address, address) }
	if i, ok := slices.BinarySearchFunc(s.Nodes, address, byAddress); ok {
		return &s.Nodes[i]
	}
	return nil
}

// Status is Shard.Status from the answers of the survey.
func (s *Survey) Status(id shard.ID) (*Status, error) {
	best := newest(s.shards[id])
	if best == nil || best.Range.To == 0 {
		return nil, fmt.Errorf("no running replica of shard %d answers", id)
	}
	status := *best
	status.Nodes = slices.Clone(best.Nodes)
	listed := best.addresses()
	for _, a := range s.shards[id] {
		if a.Address == a.Status.Self && slices.Contains(listed, a.Address) {
			status.merge(a)
		}
	}
	for _, address := range listed {
		if a := s.Node(address); a != nil && a.Err != nil {
			status.merge(*a)
		} else if status.Node(address) == nil { // invited
			status.Nodes = append(status.Nodes, Node{Address: address, Role: RoleNone})
		}
	}
	slices.SortFunc(status.Nodes, func(a, b Node) int { return strings.Compare(a.Address, b.Address) })
	return &status, nil
}

// LedStatus is Status without the nodes' lists of replicas. It asks nobody while the client knows no
// leader of the shard.
func (h Shard) LedStatus(ctx context.Context) (*Status, error) {
	if l, _, err := h.client.tracker.leader(h.id, false); l.address == "" {
		return nil, errors.Join(err, fmt.Errorf("shard %d has no leader", h.id))
	}
	h.scope = ScopeShard
	return h.Status(ctx)
}
