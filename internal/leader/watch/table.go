// Package watch indexes the conversations that sessions have open on the screen.
package watch

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/wire"
)

const (
	// SessionMax is how many conversations one session can watch.
	SessionMax = 8
	// MembersMax is how many members of a conversation are watched.
	MembersMax = 200
)

// Interest counts the watches on users. Its methods must not wait.
type Interest interface {
	Watch(users []parley.UserID)
	Unwatch(users []parley.UserID)
}

// Key names a conversation.
type Key struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
}

// Viewer is a session that watches a conversation, and through it the members.
type Viewer struct {
	Session      wire.SessionID
	Who          parley.Identity
	Conversation parley.ConversationID
}

// Table finds the sessions that watch a conversation or a user.
//
// A conversation's members are read when the first session opens it, and updated by its
// membership events. Both happen under the lock, so the read includes every earlier event, and
// applying one of them again changes nothing.
type Table struct {
	// Overloaded counts the watches rejected at a limit, and TypingDropped the typing
	// notifications that were not passed on.
	Overloaded, TypingDropped atomic.Uint64

	interest             Interest
	pairsMax, membersMax fair.Limit

	mu       sync.Mutex // guards below
	sessions map[wire.SessionID]*watcher
	open     map[Key]*watched
	users    map[parley.UserID][]membership
	pairsOf  map[parley.UserID]int // the pairs of each user's sessions
	pairs    int                   // of a session and a conversation
	members  int                   // of all open conversations
}

// watcher is a session that has watched or typed.
type watcher struct {
	id      wire.SessionID
	who     parley.Identity
	asked   uint32 // the number of watch requests
	applied uint32 // the newest of them that took effect
	open    []*watched
	typed   [typingMax]typed
}

// watched is a conversation that at least one session watches.
type watched struct {
	Key
	watchers []*watcher
	members  []parley.UserID // at most MembersMax
	index    []int           // of this conversation in Table.users, for each member
	filled   bool
}

// membership is a conversation through which a user is watched. Each stores the other's index,
// so that removal takes constant time even for a user who is watched in thousands.
type membership struct {
	in *watched
	at int // in its members
}

// NewTable returns a table with limits on the pairs of a session and a conversation, and on
// the members of watched conversations.
func NewTable(interest Interest, pairsMax, membersMax int) *Table {
	return &Table{
		interest: interest, pairsOf: make(map[parley.UserID]int),
		pairsMax: fair.WithReserve(pairsMax, SessionMax), membersMax: fair.WithReserve(membersMax, SessionMax),
		sessions: make(map[wire.SessionID]*watcher), open: make(map[Key]*watched), users: make(map[parley.UserID][]membership),
	}
}

func (w *Table) register(session wire.SessionID, who parley.Identity) *watcher {
	s := w.sessions[session]
	if s == nil {
		s = &watcher{id: session, who: who}
		w.sessions[session] = s
	}
	return s
}

// Register adds a session. Only the reader of the session's requests may call it, which rules
// out a call after Ended.
func (w *Table) Register(session wire.SessionID, who parley.Identity) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.register(session, who)
}

// NextTurn is Register, and numbers a watch request. Workers may run two requests out of order,
// and the newest must win.
func (w *Table) NextTurn(session wire.SessionID, who parley.Identity) uint32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.register(session, who)
	s.asked++
	return s.asked
}

// Set replaces a session's conversations, unless it has ended or a later turn has taken effect.
func (w *Table) Set(session wire.SessionID, turn uint32, keys []Key) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.sessions[session]
	if s == nil || turn < s.applied {
		return nil
	}
	added := len(keys) - len(s.open)
	own := w.pairsOf[s.who.User] + added // decides who may use the reserve of either limit
	if (added > 0 && w.pairs+added > w.pairsMax.For(own)) || (len(keys) > 0 && w.members >= w.membersMax.For(own)) {
		w.Overloaded.Add(1)
		return fmt.Errorf("%w: the server's watch limit is reached; retry later", parley.Overloaded)
	}
	s.applied = turn
	for _, c := range slices.Clone(s.open) {
		if !slices.Contains(keys, c.Key) {
			w.leave(s, c)
		}
	}
	for _, k := range keys {
		c := w.open[k]
		if c == nil {
			c = &watched{Key: k}
			w.open[k] = c
		}
		if !slices.Contains(s.open, c) {
			s.open, c.watchers = append(s.open, c), append(c.watchers, s)
			w.pairs++
			w.pairsOf[s.who.User]++
		}
	}
	return nil
}

// Members returns the stored members of a conversation, or else calls read, and stores its
// result if the conversation is watched. read must not wait, because it blocks the applier.
func (w *Table) Members(k Key, read func() ([]parley.UserID, error)) ([]parley.UserID, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.open[k]
	if c != nil && c.filled {
		return slices.Clone(c.members), nil
	}
	users, err := read()
	if c != nil && err == nil {
		c.filled = true
		w.add(c, users)
	}
	return users, err
}

// IsWatched reports whether a session watches a conversation.
func (w *Table) IsWatched(k Key) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open[k] != nil
}

// Watchers returns the sessions that watch a conversation.
func (w *Table) Watchers(k Key) (list []Viewer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.open[k]; c != nil {
		for _, s := range c.watchers {
			list = append(list, Viewer{s.id, s.who, k.Conversation})
		}
	}
	return list
}

// Leave ends one watch of a session.
func (w *Table) Leave(session wire.SessionID, k Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, c := w.sessions[session], w.open[k]
	if s != nil && c != nil && slices.Contains(s.open, c) {
		w.leave(s, c)
	}
}

func (w *Table) add(c *watched, users []parley.UserID) {
	before := len(c.members)
	for _, u := range users {
		if len(c.members) < MembersMax && !slices.Contains(c.members, u) {
			c.index = append(c.index, len(w.users[u]))
			w.users[u] = append(w.users[u], membership{c, len(c.members)})
			c.members = append(c.members, u)
		}
	}
	w.members += len(c.members) - before
	w.interest.Watch(c.members[before:])
}

// remove removes a conversation's i-th member. In both lists the last element fills the gap.
func (w *Table) remove(c *watched, i int) {
	u, at := c.members[i], c.index[i]
	list := w.users[u]
	last := list[len(list)-1]
	list[at], last.in.index[last.at] = last, at
	list[len(list)-1] = membership{}
	list = list[:len(list)-1]
	if len(list) > 0 {
		w.users[u] = list
	} else {
		delete(w.users, u)
	}
	end := len(c.members) - 1
	if i < end {
		c.members[i], c.index[i] = c.members[end], c.index[end]
		w.users[c.members[i]][c.index[i]].at = i
	}
	c.members, c.index = c.members[:end], c.index[:end]
	w.members--
}

// leave ends one watch, and drops the conversation with its last watcher.
func (w *Table) leave(s *watcher, c *watched) {
	s.open = slices.DeleteFunc(s.open, func(o *watched) bool { return o == c })
	c.watchers = slices.DeleteFunc(c.watchers, func(o *watcher) bool { return o == s })
	w.pairs--
	w.pairsOf[s.who.User]--
	if w.pairsOf[s.who.User] == 0 {
		delete(w.pairsOf, s.who.User)
	}
	if len(c.watchers) == 0 {
		members := c.members
		for i := range slices.Backward(members) {
			w.remove(c, i)
		}
		w.interest.Unwatch(members)
		delete(w.open, c.Key)
	}
}

// ChangeMembers applies a membership event. Users who left stop watching the conversation.
func (w *Table) ChangeMembers(k Key, joined, left []parley.UserID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.open[k]
	if c == nil {
		return
	}
	if c.filled && len(joined) > 0 {
		w.add(c, joined)
	}
	for _, u := range left {
		if i := slices.Index(c.members, u); i >= 0 {
			w.remove(c, i)
			w.interest.Unwatch([]parley.UserID{u})
		}
		for _, s := range slices.Clone(c.watchers) {
			if s.who.User == u {
				w.leave(s, c)
			}
		}
	}
}

// Ended removes a session.
func (w *Table) Ended(session wire.SessionID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.sessions[session]
	if s == nil {
		return
	}
	delete(w.sessions, session)
	for _, c := range slices.Clone(s.open) {
		w.leave(s, c)
	}
}

// Viewers returns the watches on a user, sorted by session.
func (w *Table) Viewers(u parley.UserID) (list []Viewer) {
	w.mu.Lock()
	for _, m := range w.users[u] {
		for _, s := range m.in.watchers {
			list = append(list, Viewer{s.id, s.who, m.in.Conversation})
		}
	}
	w.mu.Unlock() // before sorting, because the poller may be waiting
	slices.SortFunc(list, func(a, b Viewer) int { return cmp.Compare(a.Session, b.Session) })
	return list
}

// Len returns the number of watches, and of members in watched conversations.
func (w *Table) Len() (pairs, members int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pairs, w.members
}
