// Package directory lets the leader of a shard read the users of other shards.
//
// A user's home shard has a Home, which logs changes and grants leases. Every leader has a Cache.
// The caches of a node share one store, which follows the logs of the homes that it has read from.
// A cached record is current while the store holds its home's lease, and a home acknowledges a
// change only after every lease holder has seen it or has lost its lease. One exchange renews the
// leases of all homes on a node. docs/internals/chat.md explains the protocol.
package directory

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// Name is how a user is known outside the server.
type Name struct {
	Tenant  parley.TenantID
	Subject string
}

// Record is what a home knows of a user. It is never modified.
type Record[E any] struct {
	ID    parley.UserID
	Name  Name // without a subject if there is no such user; IDs are never used again
	Value E
}

// Exists reports whether there is such a user.
func (r *Record[E]) Exists() bool { return r.Name.Subject != "" }

// Options configure the Home and the Cache of one leader.
type Options[E any] struct {
	Peers *shard.Peers

	// Place and PlaceName return a user's partition. They are used beyond the leader's term.
	Place     func(parley.UserID) parley.PartitionID
	PlaceName func(Name) parley.PartitionID

	// Read and Find look up a user of this shard. Find returns the zero ID for an unknown name.
	Read func(parley.UserID) Record[E]
	Find func(Name) parley.UserID
	// Confirm returns nil if this node was the shard's leader at some time during the call.
	Confirm func() error

	// Changed is called on a goroutine of its own after the record of a user whom this leader
	// has pinned was replaced.
	Changed func(before, now *Record[E])

	// Lease must be the same on all shards. Default 2 s.
	Lease time.Duration
	// Size limits the node's records that are not pinned. Those in use may double it. Default 1,000,000.
	Size int
}

const (
	defaultLease = 2 * time.Second
	defaultSize  = 1_000_000

	// logSize is how many changes are remembered. A cache that is further behind starts again.
	logSize = 4096
	// requestMax limits the users in one request.
	requestMax = 1000
)

// request is the call to one home. It reads users, acknowledges changes and renews the lease.
type request struct {
	Holder uint64 // identifies the store
	Home   uint64 // identifies the Home whose log the cache follows; 0 if there is none
	Seen   uint64 // the changes that the cache has applied
	Wait   bool   // for a change, up to half of the lease

	IDs   []parley.UserID
	Names []Name
}

// response grants a lease, which counts from Held after the request was sent.
type response[E any] struct {
	Held    time.Duration // for which the home has waited for a change
	Home    uint64
	Changes changes     // up to the newest; from Seen if the log reaches that far, otherwise empty
	Records []Record[E] // read after those changes; none for an unknown name
	// Node is where the lease can be renewed together with others. It is empty
	// from a home that is slow to confirm its leadership.
	Node string
}

func exchange[E any]() shard.Method[request, response[E]] {
	return shard.Method[request, response[E]]{Name: "directory.exchange"}
}

// changes is the end of a home's log of changed users.
type changes struct {
	From  uint64 // the number of changes before these
	Users []parley.UserID
}

func (c *changes) end() uint64 { return c.From + uint64(len(c.Users)) }

// after returns the changes after the first n, and whether the log has all of them.
func (c *changes) after(n uint64) ([]parley.UserID, bool) {
	if n < c.From {
		return nil, false
	}
	return c.Users[min(n, c.end())-c.From:], true
}

// add never overwrites an element, so slices that after has returned stay valid.
func (c *changes) add(users ...parley.UserID) {
	c.Users = append(c.Users, users...)
	if over := len(c.Users) - logSize; over > 0 {
		c.From, c.Users = c.From+uint64(over), c.Users[over:]
	}
}
