package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// forRecovery is the purpose of the requests that must work without a leader.
const forRecovery = "recovery"

// Fence says that the groups of the shards in a range were replaced by one that began in a term.
type Fence struct {
	shard.Range
	Term uint64 `json:"term"`
}

// Order is a request to one node. At most one field is set. With none, the node answers with its
// Inventory and a Survivor for each replica.
type Order struct {
	Fences      []Fence      `json:"fences,omitempty"` // store them, and stop the replicas that they cover
	Refound     *Refound     `json:"refound,omitempty"`
	Restore     *Restore     `json:"restore,omitempty"`
	Revocations *Revocations `json:"revocations,omitempty"`
	Moves       []Move       `json:"moves,omitempty"`
	History     *shard.ID    `json:"history,omitempty"` // answer with a Survivor that has it, if the replica follows a leader
}

// Refound makes the node's fenced replica the only member of a new group. The fence's term is also
// the version of its membership.
type Refound struct {
	Fence
	Placed      bool               `json:"placed,omitempty"`
	Former      []string           `json:"former"` // the addresses of the old group's voters; "" if one is unknown
	Incarnation parley.Incarnation `json:"incarnation"`

	// APIKeys are the IDs of the keys that other shards accept. Nil says that no shard knows.
	APIKeys []string `json:"api_keys"`
}

// Restore gives the node a replica of a fenced shard from a backup.
type Restore struct {
	shard.Range
	Location string             `json:"location"`
	Store    parley.Incarnation `json:"store"`             // see Survivor
	DryRun   bool               `json:"dry_run,omitempty"` // answer with a Survivor that has the last entry and its time
}

// Errors about a backup location that Client.Order passes on. Their texts identify them on the wire.
var (
	ErrEmptyLocation = errors.New("the location has no backup")
	ErrMissedSplit   = errors.New("it has a split that all running nodes have missed")
)

func orderError(text string) error {
	for _, known := range []error{ErrEmptyLocation, ErrMissedSplit} {
		if text == known.Error() {
			return known
		}
	}
	return errors.New(text)
}

// Revocations asks for the names of the erasures and revocations at a backup location.
type Revocations struct {
	Location string             `json:"location"`
	Store    parley.Incarnation `json:"store"` // see Survivor
	Since    time.Time          `json:"since"`
}

// Move says that a member that is listed at an address is now at the caller's.
type Move struct {
	Shard shard.ID   `json:"shard"`
	ID    replica.ID `json:"id"`
	From  string     `json:"from"`
}

// Inventory describes a node.
type Inventory struct {
	Location
	Cluster replica.ID `json:"cluster"`
	Map     shard.Map  `json:"map"`
	Nodes   []Location `json:"nodes"` // that it is connected to
	Placed  bool       `json:"placed,omitempty"`
	Fences  []Fence    `json:"fences,omitempty"`
	Backup  string     `json:"backup,omitempty"` // the location to which it uploads erasures and revocations
	Copy    uint64     `json:"copy,omitempty"`   // not 0 while its data directory is a copy that may be outdated
}

// Survivor describes one replica. Members is nil if its store is not open.
type Survivor struct {
	replica.Holding
	shard.Range
	Partitions int    `json:"partitions,omitempty"`
	State      string `json:"state"`
	Detail     string `json:"detail,omitempty"`

	Fenced  bool         `json:"fenced,omitempty"`
	Leader  string       `json:"leader,omitempty"`
	Hears   []replica.ID `json:"hears,omitempty"` // the other members that it reaches
	Suspect bool         `json:"suspect,omitempty"`

	History replica.History `json:"history,omitempty"` // only for Order.History
	Forked  bool            `json:"forked,omitempty"`  // only for Restore.DryRun: the location has recorded a fork

	Newest      time.Time          `json:"newest,omitzero"` // the timestamp of the last command that it has applied
	Incarnation parley.Incarnation `json:"incarnation,omitempty"`
	Store       parley.Incarnation `json:"store,omitempty"` // the incarnation that names the store in backups
	Unfinished  *Unfinished        `json:"unfinished,omitempty"`
}

// Unfinished is stored in a recovered shard until its erasures and revocations are repeated.
type Unfinished struct {
	Since  time.Time `json:"since"` // later changes may be lost
	Former []string  `json:"former"`
}

// Result answers an Order. On the wire, each survivor and each name has a frame of its own, and
// the last frame has Done.
type Result struct {
	Inventory *Inventory `json:"inventory,omitempty"`
	Survivors []Survivor `json:"survivors,omitempty"`
	Names     []string   `json:"names,omitempty"`
	Error     string     `json:"error,omitempty"`
	Done      bool       `json:"done,omitempty"`
}

// resultFramesMax limits the frames of a Result.
const resultFramesMax = 1 << 20

// Order sends one to the node at an address, and waits as long as that works on it.
func (c *Client) Order(ctx context.Context, address string, o Order) (all Result, err error) {
	conn, _, err := c.open(ctx, address, request{Purpose: forRecovery})
	if err != nil {
		return all, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	conn.timeout = transferSilenceMax
	err = conn.Send(o)
	for i := 0; err == nil && !all.Done; i++ {
		var r Result
		err = conn.Receive(&r)
		if r.Error != "" {
			err = orderError(r.Error)
		} else if i == resultFramesMax {
			err = fmt.Errorf("its answer has more than %d parts", resultFramesMax)
		}
		all = Result{Inventory: r.Inventory, Survivors: append(all.Survivors, r.Survivors...), Names: append(all.Names, r.Names...), Done: r.Done}
	}
	if err != nil {
		return Result{}, fmt.Errorf("%s: %w", address, err)
	}
	return all, nil
}

func (s *Server) serveOrder(c *Conn, caller string) error {
	var o Order
	var r Result
	c.timeout = transferSilenceMax
	if err := c.Receive(&o); err != nil {
		return err
	}
	err := c.Busy(func() (err error) { r, err = s.opts.Order(s.ctx, caller, &o); return err })
	if err != nil {
		return c.Send(Result{Error: err.Error()})
	}
	for i := 0; err == nil && i < len(r.Survivors); i++ {
		err = c.Send(Result{Survivors: r.Survivors[i : i+1]})
	}
	for i := 0; err == nil && i < len(r.Names); i++ {
		err = c.Send(Result{Names: r.Names[i : i+1]})
	}
	if err != nil {
		return err
	}
	return c.Send(Result{Inventory: r.Inventory, Done: true})
}

// MovedFrom sets the addresses that this node has had. Call it before Start.
func (s *Server) MovedFrom(addresses []string) {
	self := *s.self.Load()
	self.Previous = addresses
	s.self.Store(&self)
}
