package deliver

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// Audience indexes the online followers of channels. A channel's row does not list its
// followers, of which there can be any number.
//
// A user's channels come from the list that their sync reads, before it reads any of the
// channels, and are then updated by the changes applied since the sync began. Earlier posts are
// in the reply to the sync, so the user misses nothing. A user who never syncs gets no posts.
type Audience struct {
	// Dropped counts the follows that were not indexed because of a limit.
	Dropped atomic.Uint64

	online func(u parley.UserID, but wire.SessionID) bool
	limit  int // of pairs

	mu       sync.Mutex // guards below; held during calls of online
	channels map[parley.ConversationID]*followers
	users    map[parley.UserID]*listener
	pairs    int // of a user and a channel
}

type followers struct {
	users []parley.UserID
	index map[parley.UserID]int // in users
}

// listener is an online user who is syncing or follows channels.
type listener struct {
	channels []parley.ConversationID
	syncs    int // in flight
	// changed holds the follows and unfollows since the first of those syncs began. They
	// override the lists that the syncs have read.
	changed map[parley.ConversationID]bool
}

// channelsMax limits one user's channels, so that they cannot fill the index.
const channelsMax = 10_000

// NewAudience returns an index of at most limit follows. online is leader.Sockets.Online.
func NewAudience(online func(u parley.UserID, but wire.SessionID) bool, limit int) *Audience {
	return &Audience{
		online: online, limit: limit,
		channels: make(map[parley.ConversationID]*followers), users: make(map[parley.UserID]*listener),
	}
}

// Sync calls read, which reads a user's conversation list and passes its channels to follow.
func (a *Audience) Sync(u parley.UserID, read func(follow func([]parley.ConversationID))) {
	l := a.begin(u)
	defer a.end(u, l)
	read(func(channels []parley.ConversationID) { a.follow(u, l, channels) })
}

func (a *Audience) begin(u parley.UserID) *listener {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.users[u]
	if l == nil {
		l = &listener{}
		a.users[u] = l
	}
	l.syncs++
	return l
}

// follow does nothing if all the user's sessions have ended since begin: the next one syncs itself.
func (a *Audience) follow(u parley.UserID, l *listener, channels []parley.ConversationID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.users[u] != l {
		return
	}
	for _, c := range channels {
		if _, newer := l.changed[c]; !newer {
			a.add(u, l, c)
		}
	}
}

func (a *Audience) end(u parley.UserID, l *listener) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l.syncs--
	if a.users[u] != l {
		return
	}
	if l.syncs == 0 {
		l.changed = nil
	}
	if !a.online(u, 0) {
		a.removeAll(u, l)
	}
	a.dropIfIdle(u, l)
}

func (a *Audience) dropIfIdle(u parley.UserID, l *listener) {
	if len(l.channels) == 0 && l.syncs == 0 {
		delete(a.users, u)
	}
}

// update applies a change of a channel. Members with a role are recipients anyway, and indexing
// them too is harmless. It returns the user, if any, who follows the channel and had none in the index.
func (a *Audience) update(t *chat.Told) (first parley.UserID) {
	e := t.Message.Event
	follow := func(u parley.UserID) {
		if !a.has(u) {
			first = u
		}
		a.set(u, t.Conversation, true)
	}
	switch {
	case !t.Public && len(t.To) == 1 && t.Follows:
		follow(t.To[0])
	case !t.Public && len(t.To) == 1:
		a.set(t.To[0], t.Conversation, false)
	case e == nil:
	case e.Type == parley.EventRole:
		follow(e.Users[0])
	case e.Type == parley.EventRemoved:
		a.set(e.Users[0], t.Conversation, false)
	case e.Type == parley.EventLeft:
		a.set(t.Message.From, t.Conversation, false)
	}
	return first
}

// has reports whether a user has channels in the index.
func (a *Audience) has(u parley.UserID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.users[u]
	return l != nil && len(l.channels) > 0
}

func (a *Audience) set(u parley.UserID, c parley.ConversationID, follows bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.users[u]
	if l == nil {
		if !follows || !a.online(u, 0) {
			return
		}
		l = &listener{}
		a.users[u] = l
	}
	if l.syncs > 0 {
		if l.changed == nil {
			l.changed = make(map[parley.ConversationID]bool)
		}
		l.changed[c] = follows
	}
	if follows {
		a.add(u, l, c)
	} else if i := slices.Index(l.channels, c); i >= 0 {
		l.channels = slices.Delete(l.channels, i, i+1)
		a.remove(u, c)
	}
	a.dropIfIdle(u, l)
}

func (a *Audience) add(u parley.UserID, l *listener, c parley.ConversationID) {
	f := a.channels[c]
	if f != nil {
		if _, ok := f.index[u]; ok {
			return
		}
	}
	if a.pairs >= a.limit || len(l.channels) >= channelsMax {
		a.Dropped.Add(1)
		return
	}
	if f == nil {
		f = &followers{index: make(map[parley.UserID]int)}
		a.channels[c] = f
	}
	a.pairs++
	f.index[u] = len(f.users)
	f.users = append(f.users, u)
	l.channels = append(l.channels, c)
}

// remove replaces a follower with the channel's last one.
func (a *Audience) remove(u parley.UserID, c parley.ConversationID) {
	a.pairs--
	f := a.channels[c]
	at, end := f.index[u], len(f.users)-1
	f.users[at] = f.users[end]
	f.index[f.users[at]] = at
	f.users = f.users[:end]
	delete(f.index, u)
	if end == 0 {
		delete(a.channels, c)
	}
}

func (a *Audience) removeAll(u parley.UserID, l *listener) {
	for _, c := range l.channels {
		a.remove(u, c)
	}
	l.channels = nil
}

// Ended drops a user whose last session has ended.
func (a *Audience) Ended(u parley.UserID, session wire.SessionID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if l := a.users[u]; l != nil && !a.online(u, session) {
		a.removeAll(u, l)
		delete(a.users, u)
	}
}

// appendRecipients appends the union of a channel's followers and the given members.
func (a *Audience) appendRecipients(into []parley.UserID, c parley.ConversationID, members []parley.UserID) []parley.UserID {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.channels[c]
	if f == nil {
		return append(into, members...)
	}
	into = append(into, f.users...)
	for _, u := range members {
		if _, ok := f.index[u]; !ok {
			into = append(into, u)
		}
	}
	return into
}

// size returns the number of a channel's online followers.
func (a *Audience) size(c parley.ConversationID) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if f := a.channels[c]; f != nil {
		return len(f.users)
	}
	return 0
}

// Len returns the number of indexed follows.
func (a *Audience) Len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pairs
}
