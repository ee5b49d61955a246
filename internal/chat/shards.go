package chat

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/directory"
	"github.com/parleychat/parley/internal/shard/values"
)

// shards is the state of a Service that owns only some of the partitions.
type shards struct {
	service *Service
	peers   *shard.Peers
	values  values.Table
	life    context.Context // ends with the term, and when the Service is closed
	stop    context.CancelFunc
	jobs    sync.WaitGroup

	maintenance chan struct{} // holds one while maintain has work

	home     userHome
	cache    userCache
	failures atomic.Uint64
	onChange atomic.Pointer[func(u parley.UserID, before, now Profile)]

	enrolling idLocks  // by user; orders the writes of their partition set
	erasing   sync.Map // parley.UserID to the time.Time at which an Eraser last worked
	carried   carried
	unshown   unshownReads
}

// userHome and userCache are directory.Home and directory.Cache. If Service could reach those generic types, every
// package that uses it would compile them again.
type (
	userHome interface {
		Changed(parley.UserID)
		Settle(context.Context) error
	}
	userCache interface {
		Peek(parley.UserID) *userRecord
		Get(parley.UserID) (r *userRecord, current bool)
		Named(directory.Name) *userRecord
		Pin(parley.UserID, directory.Name)
		Unpin(parley.UserID)
		Forget(parley.UserID)
		Load(ctx context.Context, users []parley.UserID, lenient bool) error
		Find(context.Context, []directory.Name) (map[directory.Name]*userRecord, error)
	}
)

// leaseTime replaces the directory's default in tests.
var leaseTime time.Duration

// PeersOf returns Options.Shard, which is nil on a standalone server.
func PeersOf(s *Service) *shard.Peers { return s.peers }

// joinShards connects the Service to the other shards, if there are any.
func (s *Service) joinShards() error {
	s.peers = s.opts.Shard
	if s.peers == nil || s.peers.Own() == (shard.Range{To: parley.PartitionID(s.engine.Partitions())}) {
		return nil
	}
	if s.opts.Shared == nil {
		return errors.New("chat: Options.Shard needs Options.Shared")
	}
	x := &shards{service: s, peers: s.peers, values: s.opts.Shared, maintenance: make(chan struct{}, 1)}
	if err := x.carried.load(x.values); err != nil {
		return fmt.Errorf("chat: read the shard's state: %w", err)
	}
	x.life, x.stop = context.WithCancel(s.life)
	partitions := s.engine.Partitions() // the node's cache must not keep the engine
	o := directory.Options[userEntry]{
		Peers: x.peers, Lease: leaseTime, Confirm: x.values.Confirm, Read: s.readRecord, Changed: x.changed,
		Place:     func(u parley.UserID) parley.PartitionID { return shard.Partition(parley.DefaultTenant, u, partitions) },
		PlaceName: func(n directory.Name) parley.PartitionID { return HomePartition(n.Tenant, n.Subject, partitions) },
		Find: func(n directory.Name) parley.UserID {
			if id, ok, _ := s.findUser(n.Tenant, n.Subject); ok {
				return id
			}
			return parley.UserID{}
		},
	}
	x.home, x.cache = directory.NewHome(x.life, o), directory.NewCache(x.life, o)
	s.shards = x
	return nil
}

// serve starts to answer the other shards, and starts the background job.
func (x *shards) serve() {
	if x == nil {
		return
	}
	x.serveConversations()
	x.serveUsers()
	x.serveErasure()
	x.serveHolds()
	x.wakeMaintenance()
	x.jobs.Go(x.maintain)
}

func (x *shards) close() {
	if x != nil {
		x.stop()
		x.jobs.Wait()
	}
}

func (x *shards) changed(before, now *userRecord) {
	if f := x.onChange.Load(); f != nil && !reflect.DeepEqual(before, now) {
		(*f)(now.ID, before.Value.Profile, now.Value.Profile)
	}
}

// own returns the partitions of this shard.
func (s *Service) own() shard.Range {
	if s.peers != nil {
		return s.peers.Own()
	}
	return engine.Owned(s.engine)
}

// owns reports whether a partition is this shard's. Without peers that is left to the engine.
func (s *Service) owns(p parley.PartitionID) bool { return s.shards == nil || s.peers.Owns(p) }

// elsewhere returns a conversation's partition, and whether another shard owns it.
func (s *Service) elsewhere(t parley.TenantID, c parley.ConversationID) (parley.PartitionID, bool) {
	p := s.engine.Partition(t, c)
	return p, !s.owns(p)
}

// foreign reports whether a user's home is another shard. The zero user has no home.
func (s *Service) foreign(u parley.UserID) bool {
	return s.shards != nil && !s.peers.Owns(s.place(u)) && !u.IsZero()
}

// atHome rejects a request that only the user's home can serve.
func (s *Service) atHome(u parley.UserID) error {
	if s.foreign(u) {
		return fmt.Errorf("%w: the user's home is partition %d", engine.ErrForeign, s.place(u))
	}
	return nil
}

// none is the result of a call that returns only an error.
type none = struct{}

// handle answers a method with f. Refusals name their cause, since they arrive wrapped anyway.
func handle[In, Out any](x *shards, m shard.Method[In, Out], f func(context.Context, In) (Out, error)) {
	m.HandleDuring(x.life, x.peers, func(ctx context.Context, in In) (Out, error) { return f(WithExplanations(ctx), in) })
}

// perform is handle for a method without a result.
func perform[In any](x *shards, m shard.Method[In, none], f func(context.Context, In) error) {
	handle(x, m, func(ctx context.Context, in In) (none, error) { return none{}, f(ctx, in) })
}

// forward has the owner of a partition perform a method.
func forward[In any](ctx context.Context, s *Service, m shard.Method[In, none], p parley.PartitionID, in In) error {
	_, err := m.Call(ctx, s.peers, p, in)
	return err
}

// askAll sends the same request to the owners of some partitions. got may be nil.
func askAll[In, Out any](ctx context.Context, s *Service, m shard.Method[In, Out], want shard.Set, in In, got func(Out)) error {
	return m.Each(ctx, s.peers, want, func(shard.Range) In { return in }, func(_ shard.Range, out Out) {
		if got != nil {
			got(out)
		}
	})
}
