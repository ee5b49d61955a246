package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// watches are the conversations that sessions have open on the screen. Two
// questions are asked of them: who watches a conversation, and who watches a user
// through one.
//
// The members of a conversation that is watched are read when the first session
// opens it, and kept by the messages that say who came and went. Both happen under
// the lock: what was applied before the reading is in it, and what is told after it
// is put in again, which changes nothing.
type watches struct {
	presence Presence
	most     int // sessions' conversations
	mostOf   int // members of those

	refused, slow atomic.Uint64

	mu       sync.Mutex // guards below
	sessions map[wire.SessionID]*watcher
	open     map[place]*watched
	users    map[parley.UserID][]seat // by member
	pairs    int                      // sessions' conversations
	members  int                      // of all that are open
}

// place names a conversation.
type place struct {
	tenant       parley.TenantID
	conversation parley.ConversationID
}

// watcher is a session that has watched or typed.
type watcher struct {
	id     wire.SessionID
	who    parley.Identity
	asked  uint32 // requests to watch, so far
	obeyed uint32 // the newest that was carried out
	open   []*watched
	typed  [typedMax]typed
}

// watched is a conversation that some session watches.
type watched struct {
	place
	watchers []*watcher
	members  []parley.UserID // at most askedMax
	seats    []int           // where each of them has it in watches.users
	filled   bool
}

// seat is a conversation in which a user is watched. The two know each other's places, so
// that to part them takes as long where he is watched in thousands.
type seat struct {
	in *watched
	at int // in its members
}

// The limits of a session.
const (
	watchMax = 8 // conversations that it watches
	typedMax = 8 // conversations in which it types at once
)

// typed is when a session typed somewhere.
type typed struct {
	place
	at     time.Time
	active bool
}

// typingEvery is how often the typing in one conversation is passed on.
const typingEvery = 2 * time.Second

// seer is a session that watches a user, through a conversation.
type seer struct {
	session      wire.SessionID
	who          parley.Identity
	conversation parley.ConversationID
}

func newWatches(most, mostOf int) *watches {
	return &watches{
		most: most, mostOf: mostOf,
		sessions: make(map[wire.SessionID]*watcher), open: make(map[place]*watched), users: make(map[parley.UserID][]seat),
	}
}

// enter notes a session, and is its watcher. Whoever passes on its requests calls
// it, and so it is never called after ended.
func (w *watches) enter(session wire.SessionID, who parley.Identity) *watcher {
	s := w.sessions[session]
	if s == nil {
		s = &watcher{id: session, who: who}
		w.sessions[session] = s
	}
	return s
}

// ask gives a request to watch its turn: workers may carry out two of them in the
// other order, and the newest counts.
func (w *watches) ask(session wire.SessionID, who parley.Identity) uint32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.enter(session, who)
	s.asked++
	return s.asked
}

// set has a session watch these conversations and no others, unless it has ended,
// or asked for something else since.
func (w *watches) set(session wire.SessionID, turn uint32, places []place) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.sessions[session]
	if s == nil || turn < s.obeyed {
		return nil
	}
	if w.pairs-len(s.open)+len(places) > w.most || len(places) > 0 && w.members >= w.mostOf {
		w.refused.Add(1)
		return fmt.Errorf("%w: the server's watch limit is reached; retry later", parley.Overloaded)
	}
	s.obeyed = turn
	for _, c := range slices.Clone(s.open) {
		if !slices.Contains(places, c.place) {
			w.leave(s, c)
		}
	}
	for _, p := range places {
		c := w.open[p]
		if c == nil {
			c = &watched{place: p}
			w.open[p] = c
		}
		if !slices.Contains(s.open, c) {
			s.open, c.watchers = append(s.open, c), append(c.watchers, s)
			w.pairs++
		}
	}
	return nil
}

// fill is the members of a conversation: those that are kept, or else those that
// are read now, and kept if somebody watches it. read must not wait: the applier may
// wait for it.
func (w *watches) fill(p place, read func() ([]parley.UserID, error)) ([]parley.UserID, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.open[p]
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

func (w *watches) isOpen(p place) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open[p] != nil
}

// end ends what a session watches of one conversation.
func (w *watches) end(session wire.SessionID, p place) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, c := w.sessions[session], w.open[p]
	if s != nil && c != nil && slices.Contains(s.open, c) {
		w.leave(s, c)
	}
}

func (w *watches) add(c *watched, users []parley.UserID) {
	fresh := len(c.members)
	for _, u := range users {
		if len(c.members) < askedMax && !slices.Contains(c.members, u) {
			c.seats = append(c.seats, len(w.users[u]))
			w.users[u] = append(w.users[u], seat{c, len(c.members)})
			c.members = append(c.members, u)
		}
	}
	w.members += len(c.members) - fresh
	w.presence.Watch(c.members[fresh:])
}

// forget takes a member from a conversation. In its list and in his the last one takes the
// free place.
func (w *watches) forget(c *watched, i int) {
	u, at := c.members[i], c.seats[i]
	seats := w.users[u]
	last := seats[len(seats)-1]
	seats[at], last.in.seats[last.at] = last, at
	seats[len(seats)-1] = seat{}
	if seats = seats[:len(seats)-1]; len(seats) > 0 {
		w.users[u] = seats
	} else {
		delete(w.users, u)
	}
	end := len(c.members) - 1
	if i < end {
		c.members[i], c.seats[i] = c.members[end], c.seats[end]
		w.users[c.members[i]][c.seats[i]].at = i
	}
	c.members, c.seats = c.members[:end], c.seats[:end]
	w.members--
}

// leave ends what a session watches of one conversation. Who is last closes it.
func (w *watches) leave(s *watcher, c *watched) {
	s.open = slices.DeleteFunc(s.open, func(o *watched) bool { return o == c })
	c.watchers = slices.DeleteFunc(c.watchers, func(o *watcher) bool { return o == s })
	w.pairs--
	if len(c.watchers) == 0 {
		members := c.members
		for i := range slices.Backward(members) {
			w.forget(c, i)
		}
		w.presence.Unwatch(members)
		delete(w.open, c.place)
	}
}

// regroup follows the members of a conversation: somebody joined or left it.
func (w *watches) regroup(p place, joined, left []parley.UserID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.open[p]
	if c == nil {
		return
	}
	if c.filled && len(joined) > 0 {
		w.add(c, joined)
	}
	for _, u := range left {
		if i := slices.Index(c.members, u); i >= 0 {
			w.forget(c, i)
			w.presence.Unwatch([]parley.UserID{u})
		}
		for _, s := range slices.Clone(c.watchers) {
			if s.who.User == u {
				w.leave(s, c)
			}
		}
	}
}

// ended forgets a session.
func (w *watches) ended(session wire.SessionID) {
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

// seers are the sessions that watch a user; those of one session stand together.
func (w *watches) seers(u parley.UserID) (list []seer) {
	w.mu.Lock()
	for _, at := range w.users[u] {
		for _, s := range at.in.watchers {
			list = append(list, seer{s.id, s.who, at.in.conversation})
		}
	}
	w.mu.Unlock() // the poller may wait for it
	slices.SortFunc(list, func(a, b seer) int { return cmp.Compare(a.session, b.session) })
	return list
}

// note is enter for whoever holds nothing.
func (w *watches) note(session wire.SessionID, who parley.Identity) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.enter(session, who)
}

// typing says whether that a session types is passed on, and to whom: those who
// watch the conversation, but for the user himself. Of a session that was not noted,
// or has ended, it is not.
func (w *watches) typing(session wire.SessionID, p place, active bool, now time.Time) []seer {
	w.mu.Lock()
	defer w.mu.Unlock()
	by := w.sessions[session]
	if by == nil {
		return nil
	}
	if !by.mayType(p, active, now) {
		w.slow.Add(1)
		return nil
	}
	c := w.open[p]
	if c == nil {
		return nil
	}
	list := make([]seer, 0, len(c.watchers))
	for _, s := range c.watchers {
		if s.who.User != by.who.User {
			list = append(list, seer{s.id, s.who, p.conversation})
		}
	}
	return list
}

// mayType notes that a session types, or has stopped, and reports whether that is
// news. That it has stopped always is, once.
func (s *watcher) mayType(p place, active bool, now time.Time) bool {
	at, oldest := -1, 0
	for i := range s.typed {
		if s.typed[i].place == p {
			at = i
		}
		if s.typed[i].at.Before(s.typed[oldest].at) {
			oldest = i
		}
	}
	if at < 0 {
		at = oldest
	}
	t := &s.typed[at]
	ends := t.place == p && t.active && !active
	if !t.at.IsZero() && now.Sub(t.at) < typingEvery && !ends {
		return false
	}
	if ends {
		t.active = false // who goes on typing at once is heard when the time is over
		return true
	}
	*t = typed{p, now, active}
	return true
}

// levels are how much is watched now.
func (w *watches) levels() (pairs, members int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pairs, w.members
}
