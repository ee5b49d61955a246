package shard

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/shard/handover"
)

// Nodes is a Cluster in which a node can be called as a whole.
type Nodes interface {
	Cluster
	// Address returns that of this node.
	Address() string
	// DialNode returns a connection on which HTTP/1.1 reaches Node.Peers of another node.
	DialNode(ctx context.Context, address string) (net.Conn, error)
}

// Node is what the leaders of one process share: connections, the knowledge of which shards are
// unreachable, and the parts that other packages add with Shared.
type Node struct {
	cluster    Cluster
	simulation Simulation // nil in a server
	transport  *http.Transport
	peers      *Peers
	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	parts      sync.Map // the reflect.Type T to a func() *T

	mu   sync.Mutex // guards down
	down map[ID]outage
}

// NewNode returns a node without leaders.
func NewNode(c Cluster) *Node {
	n := &Node{cluster: c, down: map[ID]outage{}}
	n.simulation, _ = c.(Simulation)
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.transport = &http.Transport{DialContext: n.dial, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second, DisableCompression: true}
	handover.CountWrites(n.transport)
	n.peers = n.Lead(Range{})
	return n
}

// Lead returns the peers of the leader that owns a range. Serve it at Path, behind a check that a
// majority has confirmed the leader.
func (n *Node) Lead(own Range) *Peers {
	return &Peers{own: own, node: n, handlers: map[string]handler{}}
}

// Peers returns those of the node itself, which own no partition. They call any shard, and their
// handlers answer Method.CallNode. Nothing confirms a leader before such a call.
func (n *Node) Peers() *Peers { return n.peers }

// Address returns where other nodes reach Node.Peers, or "" if they cannot.
func (n *Node) Address() string {
	if c, ok := n.cluster.(Nodes); ok {
		return c.Address()
	}
	return ""
}

// Context ends with Close.
func (n *Node) Context() context.Context { return n.ctx }

// Close closes the idle connections, and stops dialing unreachable shards.
func (n *Node) Close() {
	n.cancel()
	n.transport.CloseIdleConnections()
}

// Shared returns the node's only value of a type. The first call makes it.
func Shared[T any](n *Node, build func() *T) *T {
	get, _ := n.parts.LoadOrStore(reflect.TypeFor[T](), sync.OnceValue(build))
	return get.(func() *T)()
}

func (m procedure) callNode(ctx context.Context, n *Node, address string, in, out any) (err error) {
	if address == n.Address() {
		_, err = m.attempt(ctx, n.peers, Range{}, in, out)
	} else {
		_, err = m.post(ctx, n, nodeHostPrefix+hex.EncodeToString([]byte(address)), Range{}, in, out)
	}
	return err
}

// nodeHostPrefix and a node's address in hexadecimal make its host name in the transport.
const nodeHostPrefix = "node-"

func (n *Node) dialNode(ctx context.Context, name string) (net.Conn, error) {
	address, err := hex.DecodeString(name)
	c, ok := n.cluster.(Nodes)
	if err != nil || !ok {
		return nil, fmt.Errorf("cannot dial the node %q", address)
	}
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	return c.DialNode(ctx, string(address))
}
