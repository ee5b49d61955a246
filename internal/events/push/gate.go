package push

import (
	"time"

	"github.com/parleychat/parley"
)

// pool is a group of hosts with its own capacity. Users can name any number of hosts that
// never answer, but those all fall into poolOther.
type pool uint8

const (
	poolAPNs pool = iota
	poolFCM
	poolBrowsers // the push services of browsers
	poolOther    // every other Web Push host
	pools
)

// share limits the requests in flight and the bytes queued.
type share struct{ requests, bytes int }

// A notification passes three gates in this order: its user's, its host's and its pool's. It
// holds its place in one while it waits for the next, so no user has more than a few places
// in a host's line, and no host fills the line of a pool.
const (
	levelUser = iota
	levelHost
	levelPool
	levels
)

var (
	userShare = share{4, 256 << 10}
	// With one request at a time, an older badge cannot overtake a newer one.
	phoneShare = share{1, 256 << 10}

	defaultShares = [pools][levels]share{
		poolAPNs:     {phoneShare, {256, 24 << 20}, {384, 32 << 20}},
		poolFCM:      {phoneShare, {256, 32 << 20}, {256, 32 << 20}},
		poolBrowsers: {userShare, {128, 24 << 20}, {384, 32 << 20}},
		poolOther:    {userShare, {16, 4 << 20}, {256, 16 << 20}},
	}
)

// lightUser is the most that a user may have queued to use the last quarter of a host's or
// pool's queue.
const lightUser = 4 << 10

type gateKey struct {
	pool  pool
	level int
	user  parley.UserID
	host  string
}

type gate struct {
	key         gateKey
	limit, used share
	first, last *entry // waiting, linked by entry.behind

	// Only at levelUser: what has changed since the user's older entries were queued.
	newest     badge
	retained   []string // the user's addresses
	retainedAt time.Time
}

// badge is the part of a notification that concerns all of its user's conversations.
type badge struct {
	unread          uint64
	partial, others bool
}

func badgeOf(n *Notification) badge {
	return badge{n.Content.Badge, n.Content.BadgePartial, n.Transient || n.Content.Type == TypeMessage}
}

func (b badge) setIn(n *Notification) {
	n.Content.Badge, n.Content.BadgePartial, n.Transient = b.unread, b.partial, b.others && n.Content.Type == TypeClear
}

// gates admits entries fairly. It holds only the gates that have entries.
type gates struct {
	shares [pools][levels]share
	byKey  map[gateKey]*gate
	start  func(*entry) // called when an entry has passed its last gate
}

// join reserves queue space for a new entry, and reports whether there was any.
func (gs *gates) join(e *entry, p pool) bool {
	for level, key := range [levels]gateKey{
		{p, levelUser, e.key.user, ""},
		{pool: p, level: levelHost, host: e.host},
		{pool: p, level: levelPool},
	} {
		e.gates[level] = gs.byKey[key]
		if e.gates[level] == nil {
			e.gates[level] = &gate{key: key, limit: gs.shares[p][level]}
		}
	}
	if !e.fits() {
		return false
	}
	gs.resize(e, e.n.size())
	return true
}

// fits reports whether an entry's gates have space for its current notification.
func (e *entry) fits() bool {
	growth := e.n.size() - e.size
	for level, g := range e.gates {
		limit := g.limit.bytes
		if level != levelUser && e.gates[levelUser].used.bytes > lightUser {
			limit -= limit / 4
		}
		if growth > 0 && g.used.bytes+growth > limit {
			return false
		}
	}
	return true
}

// size estimates the memory of a queued notification, with its entry and key.
func (n *Notification) size() int {
	c := &n.Content
	return 768 + 2*len(n.Address.Address) + len(c.Title) + len(c.Body) + len(c.User) + len(c.From) + len(c.FromName)
}

// resize changes the space that an entry takes. Size 0 ends its membership.
func (gs *gates) resize(e *entry, size int) {
	for _, g := range e.gates {
		g.used.bytes += size - e.size
		if g.used.bytes == 0 {
			delete(gs.byKey, g.key)
		} else {
			gs.byKey[g.key] = g
		}
	}
	e.size = size
}

// advance takes an entry through as many gates as are open.
func (gs *gates) advance(e *entry) {
	for ; e.passed < levels; e.passed++ {
		g := e.gates[e.passed]
		if g.used.requests == g.limit.requests {
			if g.first == nil {
				g.first = e
			} else {
				g.last.behind = e
			}
			g.last = e
			return
		}
		g.used.requests++
	}
	gs.start(e)
}

// release gives the places of a started entry to those that wait.
func (gs *gates) release(e *entry) {
	for e.passed > 0 {
		e.passed--
		g := e.gates[e.passed]
		g.used.requests--
		if next := g.first; next != nil {
			g.first, next.behind = next.behind, nil
			if g.first == nil {
				g.last = nil
			}
			gs.advance(next)
		}
	}
}
