// Package deliver pushes applied changes to the sessions of their recipients.
package deliver

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// Sockets is the part of leader.Sockets that carries pushes.
type Sockets interface {
	Push(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage)
	Online(u parley.UserID, but wire.SessionID) bool
	Flush()
}

// prefetcher is implemented by Sockets in this process. Expect loads the users' sessions into
// the CPU cache for the pushes that follow.
type prefetcher interface {
	Expect(users []parley.UserID)
}

// registered is implemented by the Sockets of a cluster. Their Online knows only attached sessions.
type registered interface {
	Registry() *registry.Fanout
}

// Options are the parts that a Deliverer works with.
type Options struct {
	Service  *chat.Service
	Sockets  Sockets
	Runs     runs.Sockets
	Pool     *work.Pool
	Audience *Audience
	Watches  *watch.Table
	// FirstMessage is called when a user first takes part in a conversation. It must not wait.
	FirstMessage func(who parley.Identity, c parley.ConversationID)

	registry *registry.Fanout // nil if every session is attached
	writers  *latestWriters
}

// online reports whether a user may have a session other than the given one.
func (o *Options) online(u parley.UserID, but wire.SessionID) bool {
	return o.Sockets.Online(u, but) || o.registry.Online(u)
}

// Deliverer runs on the applier. It waits for no I/O, and allocates nothing for a plain message.
type Deliverer struct {
	// Delivered counts the changes that had an online recipient.
	Delivered atomic.Uint64
	// RoomsSlowed counts the pushes after which a room had to take fewer messages.
	RoomsSlowed atomic.Uint64

	opts       Options
	prefetcher prefetcher // may be nil
	backlog    *backlog   // nil without other shards
	burstsDue  *work.Task
	totalsDue  *work.Task

	mu     sync.Mutex // guards below, which the two tasks share with the applier
	pusher *pusher
	pacer  pacer
	users  []parley.UserID // scratch memory
	bursts map[watch.Key]*burst
	totals map[watch.Key]*roomTotals
}

// New returns a deliverer.
func New(opts Options) *Deliverer {
	if r, ok := opts.Sockets.(registered); ok && r.Registry() != nil {
		opts.registry = r.Registry()
		opts.registry.Retain(opts.Audience.has)
	}
	opts.writers = new(latestWriters)
	d := &Deliverer{opts: opts, pusher: newPusher(opts), bursts: make(map[watch.Key]*burst), totals: make(map[watch.Key]*roomTotals)}
	d.burstsDue, d.totalsDue = opts.Pool.NewTask(mergeEvery, d.pushBursts), opts.Pool.NewTask(totalsEvery, d.pushTotals)
	d.prefetcher, _ = opts.Sockets.(prefetcher)
	d.pacer.links, _ = opts.Sockets.(linked)
	if peers := chat.PeersOf(opts.Service); peers.Several() {
		d.backlog = newBacklog(opts)
		chat.DirectoryOf(opts.Service).OnHiddenRead(opts.Pool.NewTask(time.Second, newPusher(opts).pushUnhiddenReads).Wake)
	}
	return d
}

// Close waits for the pushes that are held for user lookups. Close the pool first.
func (d *Deliverer) Close() {
	d.pushBursts()
	if d.backlog != nil {
		d.backlog.close()
	}
}

// Deliver pushes a conversation's messages and marks in the order in which they were applied.
// It then pushes each changed conversation state once, as it is after the whole batch.
func (d *Deliverer) Deliver(changes []chat.Told) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range changes {
		if i%prefetchChanges == 0 {
			d.prefetch(changes[i:min(i+prefetchChanges, len(changes))])
		}
		t := &changes[i]
		if rules.TotalsOf(t) != nil {
			d.noteTotals(t)
			continue
		}
		if endsBurst(t) && d.merge(t) {
			continue
		}
		if t.Message.Event != nil {
			d.updateWatches(t) // also if nobody is online: an ending session still has its watches
		}
		if t.Deleted {
			d.opts.Watches.ChangeMembers(watch.Key{Tenant: t.Tenant, Conversation: t.Conversation}, nil, t.To)
		}
		to := d.recipients(t)
		if t.Origin == 0 && !d.anyOnline(to) { // a change with an origin has an online author
			continue
		}
		d.Delivered.Add(uint64(max(len(rules.RunOf(t)), 1)))
		d.pushPaced(t, to, nil)
	}
	d.pusher.finish()
}

func (d *Deliverer) push(t *chat.Told, to []parley.UserID, merged *wire.Deletions) {
	if d.backlog == nil || !d.backlog.hold(t, to, merged) {
		d.pusher.push(t, to, merged)
	}
}

// pushPaced is push, and slows a large room down if delivery is behind.
func (d *Deliverer) pushPaced(t *chat.Told, to []parley.UserID, merged *wire.Deletions) {
	if !t.Room || len(to) <= pacedAbove {
		d.push(t, to, merged)
		return
	}
	start := time.Now()
	d.push(t, to, merged)
	if wait := d.pacer.pushed(start, time.Now()); wait > 0 {
		d.RoomsSlowed.Add(1)
		d.opts.Service.SlowRoom(t.Conversation, wait)
	}
}

// Sessions are prefetched for this many changes at a time. More would not stay in the L1 cache.
const prefetchChanges = 32

func (d *Deliverer) prefetch(changes []chat.Told) {
	if d.prefetcher == nil || len(changes) < prefetchChanges/4 { // too few to gain anything
		return
	}
	d.users = d.users[:0]
	for i := range changes {
		if to := changes[i].To; len(to) <= 2 { // the sockets prefetch a group's sessions themselves
			d.users = append(d.users, to...)
		}
	}
	d.prefetcher.Expect(d.users)
}

// recipients returns the members, and for a channel also its followers. Followers get the push
// and no state, so that a post takes the same work however many there are.
func (d *Deliverer) recipients(t *chat.Told) []parley.UserID {
	if !t.Conversation.IsChannel() {
		return t.To
	}
	// The audience holds only attached users. A sync attaches a session, which then stays attached.
	if u := d.opts.Audience.update(t); !u.IsZero() && d.opts.registry.Covers(u) {
		pushLost(d.opts.Sockets, []parley.UserID{u}, 0)
	}
	if !t.Public {
		return t.To
	}
	d.users = d.opts.Audience.appendRecipients(d.users[:0], t.Conversation, t.To)
	return d.users
}

func (d *Deliverer) anyOnline(users []parley.UserID) bool {
	for _, u := range users {
		if d.opts.online(u, 0) {
			return true
		}
	}
	return false
}

func (d *Deliverer) updateWatches(t *chat.Told) {
	k := watch.Key{Tenant: t.Tenant, Conversation: t.Conversation}
	switch e := t.Message.Event; e.Type {
	case parley.EventAdded, parley.EventJoined:
		d.opts.Watches.ChangeMembers(k, joined(t), nil)
	case parley.EventRemoved:
		d.opts.Watches.ChangeMembers(k, nil, e.Users)
	case parley.EventLeft:
		d.opts.Watches.ChangeMembers(k, nil, []parley.UserID{t.Message.From})
	}
}

// joined returns the users whom an event made members.
func joined(t *chat.Told) []parley.UserID {
	switch e := t.Message.Event; e.Type {
	case parley.EventAdded:
		return e.Users
	case parley.EventJoined:
		return []parley.UserID{t.Message.From}
	}
	return nil
}
