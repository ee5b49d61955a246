package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Status is the state of a shard as one node sees it.
type Status struct {
	Self    string     `json:"self"`              // the address of that node
	Peers   []string   `json:"peers"`             // its --peers, sorted
	Empty   bool       `json:"empty,omitempty"`   // it has no store and has joined no cluster
	Cluster replica.ID `json:"cluster,omitempty"` // 0 until it has joined one
	Leader  string     `json:"leader,omitempty"`  // an address
	Term    uint64     `json:"term"`
	Commit  uint64     `json:"commit"`
	Nodes   []Node     `json:"nodes"` // the members, and nodes that are not yet members
	Invited []string   `json:"invited,omitempty"`

	Hold bool `json:"hold,omitempty"` // it is empty, and objects to the founding of a cluster

	Resting bool `json:"resting,omitempty"` // the node's replica is idle, and has no timer

	Range shard.Range `json:"range"` // To is 0 unless the node runs a replica of the shard

	// Only in a survey.
	Machine *Machine `json:"machine,omitempty"`
	Usage   *Usage   `json:"usage,omitempty"`

	Fences []Fence `json:"fences,omitempty"` // of all shards; only in the status of shard 0

	listed []string // the members and invited nodes, before merge adds others
}

// The roles of a node.
const (
	RoleLeader   = "leader"
	RoleFollower = "follower"
	RoleLearner  = "learner" // it does not vote yet
	RoleNone     = "none"    // it is not known to be a member
)

// The states of a node.
const (
	StateStarting = "starting" // it opens its store
	StateWaiting  = "waiting"  // for a cluster to be founded
	StateJoining  = "joining"
	StateSnapshot = "snapshot" // it fetches one
	StateRunning  = "running"
	StateSpare    = "spare" // it has no replica of this shard
	StateStopped  = "stopped"
)

// Node is the state of one node.
type Node struct {
	Address   string           `json:"address"`
	ID        replica.ID       `json:"id,omitempty"`
	Role      string           `json:"role"`
	Reachable bool             `json:"reachable"`
	Applied   uint64           `json:"applied"`           // the last log entry that it has applied
	Digests   []replica.Digest `json:"digests,omitempty"` // at its last checkpoints, oldest first
	Release   string           `json:"release,omitempty"`
	Rules     uint32           `json:"rules,omitempty"`   // the newest rules version that it can apply
	Suspect   bool             `json:"suspect,omitempty"` // see replica.Report
	Unfit     bool             `json:"unfit,omitempty"`
	Fault     replica.Fault    `json:"fault,omitempty"` // why it takes no writes
	Stuck     bool             `json:"stuck,omitempty"` // the leader hears this voter, but it does not advance
	Clock     clock.Status     `json:"clock,omitzero"`
	Replaces  bool             `json:"replaces,omitempty"` // the voter at its address has lost its data, and still counts
	Detail    string           `json:"detail,omitempty"`   // what it waits for, or why it is unreachable

	// Only the node itself knows these.
	Zone               string    `json:"zone,omitempty"`
	Region             string    `json:"region,omitempty"`
	Shards             []Hosted  `json:"shards,omitempty"` // all its replicas, in order; only in the status of shard 0
	State              string    `json:"state,omitempty"`
	Relayed            []string  `json:"relayed,omitempty"`  // the nodes that it reaches only through another
	Failing            []string  `json:"failing,omitempty"`  // the outside services that it cannot use
	Breaches           []string  `json:"breaches,omitempty"` // the configuration checks that it fails
	Snapshot           *Progress `json:"snapshot,omitempty"` // of the one that it fetches, or fetched last
	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
}

// Hosted is one replica of a node.
type Hosted struct {
	shard.Range        // To is 0 unless it is running
	State       string `json:"state"`
	Role        string `json:"role"`
}

// Progress is that of a snapshot transfer, in bytes.
type Progress struct {
	Total   int64 `json:"total"`
	Done    int64 `json:"done"`
	Fetched int64 `json:"fetched"` // the part of Done that the node did not have already
}

// Node returns the node at an address, or nil.
func (s *Status) Node(address string) *Node {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Address == address }); i >= 0 {
		return &s.Nodes[i]
	}
	return nil
}

func (s *Status) addresses() []string {
	all := slices.Clone(s.Invited)
	for _, n := range s.Nodes {
		all = append(all, n.Address)
	}
	return all
}

// Answer is the status of the node at an address, or why there is none.
type Answer struct {
	Address string
	Status  *Status
	Err     error
}

// Ask returns the own status of each of the given nodes, for shard 0. It asks them
// concurrently. Each status has the node's own entry, even if it hosts no shard.
func (c *Client) Ask(ctx context.Context, addresses []string) []Answer {
	return c.Shard(shard.Meta).Ask(ctx, addresses)
}

// Ask is Client.Ask for this shard.
func (h Shard) Ask(ctx context.Context, addresses []string) []Answer {
	answers := make([]Answer, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			s, err := h.ask(ctx, address)
			answers[i] = Answer{address, s, err}
		})
	}
	asking.Wait()
	return answers
}

func (h Shard) ask(ctx context.Context, address string) (*Status, error) {
	conn, _, err := h.client.open(ctx, address, request{Purpose: forStatus, Shard: h.id, Scope: h.scope})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	return receiveStatus(conn, address)
}

// Status returns that of shard 0, with an entry for each of the client's peers, member or not.
// It fails only if no node answers.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return c.Shard(shard.Meta).status(ctx, c.peers)
}

// Status asks the shard's members and invited nodes, and returns the leader's view, or else the
// newest, completed with what each node says about itself. It fails if no running replica answers.
func (h Shard) Status(ctx context.Context) (*Status, error) {
	h.client.tracker.settle(ctx)
	s, err := h.status(ctx, h.addresses())
	if err != nil {
		return nil, err
	}
	if s.Range.To == 0 {
		return nil, fmt.Errorf("no running replica of shard %d answers", h.id)
	}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool { return !slices.Contains(s.listed, n.Address) })
	return s, nil
}

func (h Shard) status(ctx context.Context, first []string) (*Status, error) {
	answers := h.Ask(ctx, first)
	s := newest(answers)
	if s == nil {
		err := errors.New("no node of the cluster answers")
		for _, a := range answers {
			err = fmt.Errorf("%w; %w", err, a.Err)
		}
		return nil, err
	}
	others := s.addresses()
	if s.Cluster == 0 {
		others = s.Peers
	}
	others = slices.DeleteFunc(slices.Clone(others), func(address string) bool { return slices.Contains(first, address) })
	answers = append(answers, h.Ask(ctx, others)...)
	s = newest(answers)
	s.listed = s.addresses()
	for _, a := range answers {
		s.merge(a)
	}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return strings.Compare(a.Address, b.Address) })
	return s, nil
}

// newest returns the best informed status of the cluster that most nodes belong to, or nil.
func newest(answers []Answer) (best *Status) {
	votes := make(map[replica.ID]int)
	for _, a := range answers {
		if a.Err == nil && a.Status.Cluster != 0 {
			votes[a.Status.Cluster]++
		}
	}
	for _, a := range answers {
		s := a.Status
		if s == nil {
			continue
		}
		if best == nil {
			best = s
			continue
		}
		order := cmp.Or(
			votes[s.Cluster]-votes[best.Cluster],
			cmp.Compare(s.Term, best.Term),
			cmp.Compare(min(s.Range.To, 1), min(best.Range.To, 1)),
		)
		if order > 0 || (s.Cluster == best.Cluster && s.Term == best.Term && s.Leader == s.Self) {
			best = s
		}
	}
	return best
}

func (s *Status) merge(a Answer) {
	if a.Err == nil {
		a.Address = a.Status.Self
		if a.Status.Cluster != 0 && a.Status.Cluster != s.Cluster {
			a.Err = fmt.Errorf("%w: it belongs to cluster %v", ErrOtherCluster, a.Status.Cluster)
		}
	}
	if s.Node(a.Address) == nil {
		s.Nodes = append(s.Nodes, Node{Address: a.Address, Role: RoleNone})
	}
	n := s.Node(a.Address)
	if a.Err != nil {
		if n.Detail == "" || refusal(a.Err) != nil || errors.Is(a.Err, ErrWrongNode) {
			n.Detail = a.Err.Error()
		}
		n.Reachable = n.Reachable && !errors.Is(a.Err, ErrWrongNode) // the others may still hear it
		return
	}
	own := *a.Status.Node(a.Address)
	if own.ID == 0 && own.State == StateStarting && n.Role != RoleNone { // it reads its ID once its store is open
		own.ID, own.Reachable = n.ID, n.Reachable
	}
	if n.ID != 0 && n.ID != own.ID { // it was wiped, and has not yet replaced its former self
		own.Replaces = n.Role == RoleLeader || n.Role == RoleFollower
		n.Role = RoleNone
	}
	own.Role, own.Stuck = n.Role, n.Stuck && n.Role != RoleNone
	if own.State == StateRunning && n.Role != RoleNone {
		own.Reachable, own.Detail = n.Reachable, cmp.Or(own.Detail, n.Detail) // for the leader, which is what counts
	}
	*n = own
}
