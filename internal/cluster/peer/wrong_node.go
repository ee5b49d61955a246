package peer

import (
	"errors"
	"fmt"
	"slices"
)

// A name can reach another node than its own, as while DNS lags behind a change of IP addresses.
// Such a connection is closed, and the next dial resolves the name again. An address that is no
// node's own, such as that of a load balancer, may reach any node.

// ErrWrongNode is the error for a node's address at which another node answers. Unlike a refusal, it
// is expected to end without an operator.
var ErrWrongNode = errors.New("wrong node")

func wrongNode(meant, reached string) error {
	return fmt.Errorf("%w: the address %s reaches the node %s; retrying, and if this lasts, check DNS, proxies and --cluster-advertise",
		ErrWrongNode, meant, reached)
}

// is reports whether an address is or was the node's own. It is true if the node has not named itself.
func (i *identity) is(address string) bool {
	return i.Address == "" || i.Address == address || slices.Contains(i.Previous, address)
}

// checkAnswer is the caller's check.
func (e *endpoint) checkAnswer(h *hello, other *identity) error {
	if !other.is(h.To) && (h.Purpose == forRaft || e.routes.Load().isNode(h.To, other.Address)) {
		return wrongNode(h.To, other.Address)
	}
	return nil
}

// isNode reports whether an address at which another node has answered is known as a node's own. It
// accepts a nil receiver.
func (t *tracker) isNode(address, answered string) bool {
	if t == nil {
		return false
	}
	listed := 0
	for _, a := range t.client.peers {
		if a == address {
			listed++
		}
	}
	if listed > 0 && t.client.self.Load().Address != "" && slices.Contains(t.client.peers, answered) { // a node's peers are distinct nodes
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.named[address] > listed
}

// names reports whether a view has an address as that of a node.
func (v *view) names(address string) bool {
	return slices.Contains(v.Nodes, address) || slices.ContainsFunc(v.Shards, func(s shardView) bool { return s.names(address) })
}

func (v *shardView) names(address string) bool { return slices.Contains(v.Members, address) }

// checkTarget is the node's check, for callers that do not know the cluster's addresses yet.
func (s *Server) checkTarget(to string) error {
	if s.self.Load().is(to) {
		return nil
	}
	vs := &s.views
	vs.mu.Lock()
	defer vs.mu.Unlock()
	named := vs.node.names(to)
	for _, v := range vs.shards {
		named = named || v.names(to)
	}
	if named {
		return wrongNode(to, s.opts.Address)
	}
	return nil
}
