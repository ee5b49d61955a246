package status

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/shard"
)

// retryPause separates two attempts to subscribe.
const retryPause = 250 * time.Millisecond

// subscriber mirrors the status of the watched users of other shards. It has a goroutine for each
// home at which it watches somebody.
type subscriber struct {
	*Source
	listener Listener
	courier  *courier

	mu       sync.Mutex // guards below, and the homes' and entries' fields
	shards   shard.Map
	homes    map[shard.Range]*home
	progress chan struct{} // closed and replaced when entries stop being pending
}

// home is the subscription at one shard.
type home struct {
	shard.Range
	entries map[parley.UserID]*entry
	dirty   map[parley.UserID]struct{} // watched or unwatched since the last update
	down    bool                       // the last call failed
	wake    chan struct{}
}

// entry is a watched user.
type entry struct {
	Status
	watches int
	pending bool // the home has yet to be asked
	known   bool // Status is current
	missed  bool // watchers may lack the status, so the next one is reported even if it is the same
}

func newSubscriber(s *Source, l Listener) *subscriber {
	return &subscriber{
		Source: s, listener: l, courier: courierOf(s.opts.Peers.Node()), shards: s.opts.Peers.Map(),
		homes: make(map[shard.Range]*home), progress: make(chan struct{}),
	}
}

// entry returns a watched user, or nil. The caller holds the lock.
func (s *subscriber) entry(u parley.UserID) (*home, *entry) {
	h := s.homes[s.shards.Owner(s.opts.Directory.Home(u))]
	if h == nil {
		return nil, nil
	}
	return h, h.entries[u]
}

// add stores an entry and has its home subscribe to it. The caller holds the lock.
func (s *subscriber) add(u parley.UserID, e *entry) {
	r := s.shards.Owner(s.opts.Directory.Home(u))
	h := s.homes[r]
	if h == nil {
		h = &home{Range: r, entries: make(map[parley.UserID]*entry), dirty: make(map[parley.UserID]struct{}), wake: make(chan struct{}, 1)}
		s.homes[r] = h
		if s.ctx.Err() == nil {
			s.running.Go(func() { s.run(h) })
		}
	}
	e.pending = !h.down
	h.entries[u], h.dirty[u] = e, struct{}{}
	signal(h.wake)
}

func (s *subscriber) watch(users []parley.UserID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range users {
		if _, e := s.entry(u); e != nil {
			e.watches++
			continue
		}
		s.opts.Directory.Pin(parley.Identity{User: u}, "") // every hint checks their privacy settings
		s.add(u, &entry{watches: 1})
	}
}

func (s *subscriber) unwatch(users []parley.UserID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range users {
		h, e := s.entry(u)
		if e == nil {
			continue
		}
		e.watches--
		if e.watches == 0 {
			s.opts.Directory.Unpin(u)
			delete(h.entries, u)
			h.dirty[u] = struct{}{}
			signal(h.wake)
		}
	}
}

func (s *subscriber) get(u parley.UserID) (Status, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, e := s.entry(u)
	if e == nil {
		return Status{}, false
	}
	if !e.known {
		e.missed = true
		return Status{}, false
	}
	return e.Status, true
}

func (s *subscriber) await(ctx context.Context, users []parley.UserID) {
	timeout := time.After(callTimeout)
	for {
		s.mu.Lock()
		progress, pending := s.progress, slices.ContainsFunc(users, func(u parley.UserID) bool {
			_, e := s.entry(u)
			return e != nil && e.pending
		})
		s.mu.Unlock()
		if !pending {
			return
		}
		parked := yield.Park(ctx, yield.Call)
		select {
		case <-progress:
		case <-timeout:
			pending = false
		case <-ctx.Done():
			pending = false
		}
		parked.Resume()
		if !pending {
			return
		}
	}
}

// run keeps a home subscribed until the source closes, or the home is split or has no watched user.
func (s *subscriber) run(h *home) {
	for recovering := false; s.restart(h); {
		err := s.subscribe(h, recovering)
		recovering = err != nil
		if recovering {
			s.fail(h)
			if !timing.Sleep(s.ctx, retryPause) || mutant.On(mutant.LeaderSubscribesOnce) {
				return
			}
		}
	}
}

// restart marks a home's users for a new subscription. It returns false if there are none, or if
// the shard has been split and they have moved to the new homes.
func (s *subscriber) restart(h *home) bool {
	latest := s.opts.Peers.Map()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.learn(latest)
	clear(h.dirty)
	for u := range h.entries {
		h.dirty[u] = struct{}{}
	}
	if len(h.entries) == 0 && s.homes[h.Range] == h {
		delete(s.homes, h.Range)
	}
	return len(h.entries) > 0
}

// learn applies the splits in a map. The caller holds the lock.
func (s *subscriber) learn(m shard.Map) {
	s.shards = s.shards.With(m...)
	for r, h := range s.homes {
		if s.shards.Owner(r.From) == r {
			continue
		}
		delete(s.homes, r)
		for u, e := range h.entries {
			e.missed, e.known = e.missed || e.known, false
			s.add(u, e)
		}
		clear(h.entries)
		signal(h.wake)
	}
}

// subscribe runs one subscription until a call fails or no user is watched any more.
func (s *subscriber) subscribe(h *home, recovering bool) error {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	q := update{ID: subscriptionID{s.opts.Peers.Own().From, rand.Uint64()}, Home: h.Range, New: true, Recovering: recovering}
	q.Node = s.courier.id
	w := s.courier.open(q.ID.Token, h.wake)
	defer s.courier.close(q.ID.Token)
	var polled chan error // of the open poll
	poll := func(once bool) {
		if polled == nil {
			result, id := make(chan error, 1), q.ID
			polled = result
			s.running.Go(func() { result <- s.poll(ctx, h, id, once) })
		}
	}
	for ; ; q.New, q.Recovering = false, false {
		last := s.takeDirty(h, &q)
		inbox, err := s.update(ctx, h, q)
		if err != nil || last {
			return err
		}
		if inbox.Address == "" {
			poll(false)
		} else if polled == nil {
			s.courier.join(w, inbox)
		}
		for lost := true; lost; {
			lost = false
			select {
			case <-h.wake:
			case err = <-polled:
				polled = nil
			case <-w.lost: // the home's own answer says whether the subscription is lost too
				poll(true)
				lost = true
			case <-w.ended:
				err = errNoSubscription
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			return err
		}
	}
}

// takeDirty fills an update with a batch of users. It reports whether that empties the subscription.
func (s *subscriber) takeDirty(h *home, q *update) (last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q.Add, q.Remove = nil, nil
	for u := range h.dirty {
		if len(q.Add)+len(q.Remove) == batchMax {
			signal(h.wake)
			return false
		}
		if delete(h.dirty, u); h.entries[u] != nil {
			q.Add = append(q.Add, u)
		} else {
			q.Remove = append(q.Remove, u)
		}
	}
	return len(h.entries) == 0
}

// poll returns when the subscription has changes, or with an error. With once it makes only one call.
func (s *subscriber) poll(ctx context.Context, h *home, id subscriptionID, once bool) error {
	for {
		ctx, cancel := context.WithTimeout(ctx, pollWait+callTimeout)
		ready, err := pollCall.Call(ctx, s.opts.Peers, h.From, id)
		cancel()
		if ready || once || err != nil {
			return err
		}
	}
}

// update makes one call, and notifies the listener of its changes.
func (s *subscriber) update(ctx context.Context, h *home, q update) (inboxID, error) {
	ctx, cancel := context.WithTimeout(ctx, settleTime+callTimeout)
	defer cancel()
	reply, err := updateCall.Call(ctx, s.opts.Peers, h.From, q)
	if err != nil {
		return inboxID{}, err
	}
	for _, u := range s.store(h, q.Add, reply.Status) {
		s.listener.StatusChanged(u, reply.Status[u])
	}
	for _, pair := range reply.Blocks {
		s.listener.BlockChanged(pair[0], pair[1])
	}
	return reply.Inbox, nil
}

// store mirrors a reply, and returns the users whose watchers must be notified.
func (s *subscriber) store(h *home, added []parley.UserID, fetched Fetched) (changed []parley.UserID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.down = false
	for u, status := range fetched {
		if e := h.entries[u]; e != nil {
			// An offline user's time may be refined without their having been back.
			if e.missed || (e.known && e.Online != status.Online) {
				changed = append(changed, u)
			}
			e.Status, e.known, e.missed, e.pending = status, true, false, false
		}
	}
	for _, u := range added {
		if e := h.entries[u]; e != nil {
			e.pending = false // even if the home has no room for the user
		}
	}
	s.wakeWaiters()
	return changed
}

// fail marks a home's users as unknown.
func (s *subscriber) fail(h *home) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.down = true
	for _, e := range h.entries {
		e.pending, e.known, e.missed = false, false, true
	}
	s.wakeWaiters()
}

func (s *subscriber) wakeWaiters() {
	close(s.progress)
	s.progress = make(chan struct{})
}
