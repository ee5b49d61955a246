// Package status reports whether users are online and when they were last seen. It knows nothing
// of who may see that.
//
// Only a user's home shard knows their status. The leader of another shard subscribes there to the
// users whom its sessions watch. Subscriptions are soft state: the subscriber rebuilds them after
// any error, which covers failovers and splits, and reports its users as unknown until then.
package status

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// Registry knows which of this shard's users are online; see leader.Presence.
type Registry interface {
	Online(ctx context.Context, users []parley.UserID, into []bool) error
	Watch(users []parley.UserID)
	Unwatch(users []parley.UserID)
}

// registryMax is how many users one call of Registry.Online may name.
const registryMax = 200

// Status is the state of one user.
type Status struct {
	Online   bool
	LastSeen int64 // of an offline user, in Unix microseconds; 0 if never
}

// Listener is notified about users of other shards. Its methods may wait.
type Listener interface {
	// StatusChanged is called in order for each watched user.
	StatusChanged(u parley.UserID, s Status)
	// BlockChanged reports that one of two users has blocked or unblocked the other.
	BlockChanged(a, b parley.UserID)
}

// Directory is the part of chat.Directory that a Source uses.
type Directory interface {
	Home(u parley.UserID) parley.PartitionID
	Pin(who parley.Identity, subject string)
	Unpin(u parley.UserID)
}

// Options are the parts of a Source.
type Options struct {
	Registry  Registry
	LastSeen  func(u parley.UserID) time.Time // of a user of this shard
	Peers     *shard.Peers                    // nil on a standalone server, which needs no more fields
	Directory Directory
	// Confirm returns nil once a majority has confirmed that this node leads the shard. It may be nil.
	Confirm func(context.Context) error
	// SubscribedMax limits the users to whom other shards subscribe here.
	SubscribedMax int
}

// Source has the status of the users of all shards.
type Source struct {
	opts       Options
	publisher  *publisher  // nil without peers
	subscriber *subscriber // likewise

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewSource returns a source. Call Start before it is used.
func NewSource(opts Options) *Source {
	s := &Source{opts: opts}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start begins to serve other shards, and to notify l.
func (s *Source) Start(l Listener) {
	if s.opts.Peers == nil {
		return
	}
	s.publisher, s.subscriber = startPublisher(s), newSubscriber(s, l)
	queryCall.Handle(s.opts.Peers, s.serveQuery)
}

// Close ends all subscriptions.
func (s *Source) Close() {
	if s.subscriber != nil {
		s.subscriber.mu.Lock() // no goroutine starts after this
		s.cancel()
		s.subscriber.mu.Unlock()
	}
	s.cancel()
	if s.publisher != nil {
		s.publisher.dropAll()
	}
	s.running.Wait()
}

func (s *Source) isLocal(u parley.UserID) bool {
	return s.opts.Peers == nil || s.opts.Peers.Owns(s.opts.Directory.Home(u))
}

// split separates this shard's users from the others.
func (s *Source) split(users []parley.UserID) (local, foreign []parley.UserID) {
	if s.opts.Peers == nil {
		return users, nil
	}
	for _, u := range users {
		if s.isLocal(u) {
			local = append(local, u)
		} else {
			foreign = append(foreign, u)
		}
	}
	return local, foreign
}

// Watch adds one watch on each user. It does not wait.
func (s *Source) Watch(users []parley.UserID) {
	local, foreign := s.split(users)
	s.opts.Registry.Watch(local)
	if len(foreign) > 0 {
		s.subscriber.watch(foreign)
	}
}

// Unwatch removes one watch from each user. It does not wait.
func (s *Source) Unwatch(users []parley.UserID) {
	local, foreign := s.split(users)
	s.opts.Registry.Unwatch(local)
	if len(foreign) > 0 {
		s.subscriber.unwatch(foreign)
	}
}

// Await waits until Get knows the watched users, unless their homes are unreachable.
func (s *Source) Await(ctx context.Context, users []parley.UserID) {
	if _, foreign := s.split(users); len(foreign) > 0 {
		s.subscriber.await(ctx, foreign)
	}
}

// Fetched is the status of users of other shards at one time.
type Fetched map[parley.UserID]Status

var queryCall = shard.Method[[]parley.UserID, Fetched]{Name: "leader.status"}

// Fetch asks the homes of the foreign users, who need not be watched. It leaves out those whose
// home is unreachable.
func (s *Source) Fetch(ctx context.Context, users []parley.UserID) Fetched {
	_, foreign := s.split(users)
	if len(foreign) == 0 {
		return nil
	}
	var homes shard.Set
	for _, u := range foreign {
		homes.Add(s.opts.Directory.Home(u))
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	all := Fetched{}
	_ = queryCall.Each(ctx, s.opts.Peers, homes, func(r shard.Range) []parley.UserID { // Get reports the gaps
		return slices.DeleteFunc(slices.Clone(foreign), func(u parley.UserID) bool { return !r.Has(s.opts.Directory.Home(u)) })
	}, func(_ shard.Range, part Fetched) {
		for u, status := range part {
			all[u] = status
		}
	})
	return all
}

func (s *Source) serveQuery(ctx context.Context, users []parley.UserID) (Fetched, error) {
	out := make(Fetched, len(users))
	if err := s.readLocal(ctx, users, out); err != nil {
		return nil, fmt.Errorf("%w: %w", parley.Unavailable, err)
	}
	return out, nil
}

// readLocal adds the status of this shard's users. After an error, offline may be wrong.
func (s *Source) readLocal(ctx context.Context, users []parley.UserID, into Fetched) (failed error) {
	for chunk := range slices.Chunk(users, registryMax) {
		online := make([]bool, len(chunk))
		if err := s.opts.Registry.Online(ctx, chunk, online); err != nil {
			failed = err
		}
		for i, u := range chunk {
			into[u] = s.Local(u, online[i])
		}
	}
	return failed
}

// Local completes the status of a user of this shard.
func (s *Source) Local(u parley.UserID, online bool) Status {
	if online {
		return Status{Online: true}
	}
	if at := s.opts.LastSeen(u); !at.IsZero() {
		return Status{LastSeen: at.UnixMicro()}
	}
	return Status{}
}

// Get returns the status of users without asking another shard: a foreign user must be watched
// or in fetched. degraded means that some users are reported as offline without being known to be.
func (s *Source) Get(ctx context.Context, users []parley.UserID, fetched Fetched) (all Fetched, degraded bool) {
	all = make(Fetched, len(users))
	local, foreign := s.split(users)
	degraded = s.readLocal(ctx, local, all) != nil
	for _, u := range foreign {
		status, ok := s.subscriber.get(u) // first, because later notifications are relative to it
		if !ok {
			status, ok = fetched[u]
		}
		all[u], degraded = status, degraded || !ok
	}
	return all, degraded
}

// PublishStatus notifies the shards that watch a user of this one. It does not wait.
func (s *Source) PublishStatus(u parley.UserID) {
	if s.publisher != nil {
		s.publisher.statusChanged(u)
	}
}

// PublishBlock notifies all subscribed shards that a has blocked or unblocked b. It does not wait.
func (s *Source) PublishBlock(a, b parley.UserID) {
	if s.publisher != nil {
		s.publisher.blockChanged(a, b)
	}
}
