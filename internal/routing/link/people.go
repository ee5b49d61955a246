package link

import (
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// seat is one session, as the hub knows it. Its id has the number of its gateway
// in it.
type seat struct {
	session wire.SessionID
	who     parley.Identity
	device  parley.DeviceID
	token   [16]byte // its ID
	opened  rank

	// Guarded by the claim of the user.
	stream uint64 // of the last send
	over   bool   // another session uses its stream
}

// people knows the seats of each user.
type people struct {
	shards [peopleShards]struct {
		mu    sync.RWMutex
		seats map[parley.UserID][]*seat // the slices are never changed
	}
	// claims are held while requests of a user are passed on, so that what a session
	// sent is never taken behind what a younger one sent with the same outbox.
	claims [peopleShards]sync.Mutex
}

const peopleShards = 64

func shardOf(u parley.UserID) int { return int(u[15] % peopleShards) }

func (p *people) add(s *seat) {
	shard := &p.shards[shardOf(s.who.User)]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if shard.seats == nil {
		shard.seats = make(map[parley.UserID][]*seat)
	}
	shard.seats[s.who.User] = append(slices.Clip(shard.seats[s.who.User]), s)
}

func (p *people) remove(s *seat) {
	shard := &p.shards[shardOf(s.who.User)]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	left := slices.DeleteFunc(slices.Clone(shard.seats[s.who.User]), func(o *seat) bool { return o == s })
	if len(left) == 0 {
		delete(shard.seats, s.who.User)
	} else {
		shard.seats[s.who.User] = left
	}
}

// of is the seats of a user.
func (p *people) of(u parley.UserID) []*seat {
	shard := &p.shards[shardOf(u)]
	shard.mu.RLock()
	defer shard.mu.RUnlock()
	return shard.seats[u]
}

// claim makes a seat the one that uses the outboxes of its sends, and returns
// those that do no longer; it may be one of them. The user's claim is held.
func (p *people) claim(s *seat, requests []*wire.Request) (replaced []*seat) {
	for _, r := range requests {
		if r.Send != nil && r.Send.Stream != s.stream {
			replaced = p.claimStream(s, r.Send.Stream, replaced)
		}
	}
	return replaced
}

// claimStream is claim for one stream. It appends to replaced.
func (p *people) claimStream(s *seat, stream uint64, replaced []*seat) []*seat {
	if stream == 0 || s.over { // 0 is that of who has sent nothing
		return replaced
	}
	s.stream = stream
	for _, o := range p.of(s.who.User) {
		if o == s || o.over || o.stream != s.stream {
			continue
		}
		if s.opened.before(o.opened) {
			s.over = true
			return append(replaced, s)
		}
		o.over = true
		replaced = append(replaced, o)
	}
	return replaced
}
