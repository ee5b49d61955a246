package gateway

import (
	"encoding/binary"
	"errors"
	"iter"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Errors of admit.
var (
	errSessions     = errors.New("gateway: too many sessions")
	errUserSessions = errors.New("gateway: too many sessions for this user")
)

// registry knows the sessions by their id and by their user.
//
// An id is a place in the table below a serial number, so that a reply finds its
// session by one load, and one that comes too late finds nobody: the place may
// be taken again, the id is not.
type registry struct {
	userMax int
	places  []atomic.Pointer[session]

	mu     sync.Mutex // guards below
	free   []uint32   // places
	serial uint32

	users [userShards]userShard

	// lone has most sessions that are the only one of their user, by the end of his id: a
	// push finds them without the map and its lock. Of two users with the same end one is
	// there at most. An entry is changed under the lock of their shard.
	lone []loneEntry
}

type loneEntry struct {
	atomic.Pointer[session]
	sessions atomic.Int32 // of all users with this entry; with none, an offline user needs no lookup either
}

const userShards = 64

// userShard holds some of the users who have sessions here.
type userShard struct {
	mu    sync.RWMutex
	users map[parley.UserID]*person
}

// person is a user with sessions here. He is forgotten soon after the last of them:
// who connects again at once finds his meters as they were.
type person struct {
	sessions []*session // guarded by the shard's lock, and never changed in place
	left     int        // sessions that left, and that forget has not been told of
	meters   meters     // of all sessions
}

// set has the user of a session have these. The lock of his shard is held.
func (r *registry) set(of *session, sessions []*session) {
	entry := r.entry(&of.who.User)
	entry.sessions.Add(int32(len(sessions) - len(of.user.sessions)))
	if len(sessions) == 1 {
		sessions = sessions[0].self[:] // takes no memory of its own
		entry.Store(sessions[0])
	} else if was := entry.Load(); was != nil && was.who.User == of.who.User {
		entry.Store(nil)
	}
	of.user.sessions = sessions
}

// entry is a user's in lone.
func (r *registry) entry(u *parley.UserID) *loneEntry {
	return &r.lone[binary.BigEndian.Uint32(u[12:])&uint32(len(r.lone)-1)]
}

func newRegistry(sessionsMax, userMax int) *registry {
	r := &registry{userMax: userMax, places: make([]atomic.Pointer[session], sessionsMax)}
	r.lone = make([]loneEntry, max(userShards, 2<<bits.Len(uint(sessionsMax))))
	for i := range sessionsMax {
		r.free = append(r.free, uint32(sessionsMax-1-i))
	}
	for i := range r.users {
		r.users[i].users = make(map[parley.UserID]*person)
	}
	return r
}

// admit gives a session its id and its place among those of its user.
func (r *registry) admit(c *session) error {
	r.mu.Lock()
	if len(r.free) == 0 {
		r.mu.Unlock()
		return errSessions
	}
	place := r.free[len(r.free)-1]
	r.free = r.free[:len(r.free)-1]
	r.serial = max(r.serial+1, 1) // after 2^32 of them, again from 1
	c.id = wire.SessionID(r.serial)<<32 | wire.SessionID(place)
	r.mu.Unlock()

	if !r.join(c) {
		r.release(place)
		return errUserSessions
	}
	r.places[place].Store(c)
	return nil
}

// find is the session of an id, or nil.
func (r *registry) find(id wire.SessionID) *session {
	place := uint32(id)
	if place >= uint32(len(r.places)) {
		return nil
	}
	c := r.places[place].Load()
	if c == nil || c.id != id {
		return nil
	}
	return c
}

// remove forgets a session that has left. Its id is never found again.
func (r *registry) remove(c *session) {
	place := uint32(c.id)
	if r.places[place].CompareAndSwap(c, nil) {
		r.release(place)
	}
}

func (r *registry) release(place uint32) {
	r.mu.Lock()
	r.free = append(r.free, place)
	r.mu.Unlock()
}

func (r *registry) shard(u parley.UserID) *userShard { return &r.users[u[15]%userShards] }

// join puts a session among those of its user, unless they are too many.
func (r *registry) join(c *session) bool {
	shard := r.shard(c.who.User)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	p := shard.users[c.who.User]
	if p == nil {
		p = new(person)
		shard.users[c.who.User] = p
	}
	before := p.sessions
	if len(before) >= r.userMax {
		return false
	}
	c.user, c.self[0] = p, c
	r.set(c, append(slices.Clip(before), c))
	return true
}

// leave takes a session from among those of its user: no push reaches it. The first
// time it is true, and forget is to follow.
func (r *registry) leave(c *session) bool {
	shard := r.shard(c.who.User)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	before := c.user.sessions
	i := slices.Index(before, c)
	if i < 0 {
		return false
	}
	r.set(c, slices.Concat(before[:i], before[i+1:]))
	c.user.left++
	return true
}

// forget gives up the user of a session that left, if it was the last.
func (r *registry) forget(c *session) {
	shard := r.shard(c.who.User)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	c.user.left--
	if c.user.left == 0 && len(c.user.sessions) == 0 {
		delete(shard.users, c.who.User)
	}
}

// of is the sessions of a user. They may leave at any moment.
func (r *registry) of(u parley.UserID) []*session {
	entry := r.entry(&u)
	if c := entry.Load(); c != nil && c.who.User == u {
		return c.self[:]
	}
	if entry.sessions.Load() == 0 {
		return nil
	}
	shard := r.shard(u)
	shard.mu.RLock()
	defer shard.mu.RUnlock()
	if p := shard.users[u]; p != nil {
		return p.sessions
	}
	return nil
}

// all yields every session.
func (r *registry) all() iter.Seq[*session] {
	return func(yield func(*session) bool) {
		for i := range r.places {
			if c := r.places[i].Load(); c != nil && !yield(c) {
				return
			}
		}
	}
}

// full reports whether there is no place for another session.
func (r *registry) full() bool { return r.len() == len(r.places) }

// len counts the sessions.
func (r *registry) len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.places) - len(r.free)
}
