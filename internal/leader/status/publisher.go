package status

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
)

// A subscriber makes its update calls one at a time, so it receives each user's changes in
// order. Its node's inbox at the home's node says when there is something to fetch. Without one it
// keeps a poll call open, which returns then.
var (
	updateCall = shard.Method[update, changes]{Name: "leader.status-update", Once: true}
	pollCall   = shard.Method[subscriptionID, bool]{Name: "leader.status-poll", Once: true}
)

type subscriptionID struct {
	Shard shard.ID // the subscriber
	Token uint64   // random
}

// update changes a subscription and fetches its changes.
type update struct {
	ID          subscriptionID
	Home        shard.Range // as the subscriber knows it
	New         bool        // replaces the shard's previous subscription
	Recovering  bool        // with New: the previous one failed
	Add, Remove []parley.UserID
	Node        uint64 // identifies the subscriber's node
}

type changes struct {
	Status Fetched // of the added users, and of those who have changed
	Blocks [][2]parley.UserID
	Inbox  inboxID // zero if the node has no address
}

const (
	batchMax  = 4096 // users in one call
	blocksMax = 1024 // that wait for one subscriber; further hints are dropped

	pollWait    = time.Second
	callTimeout = 3 * time.Second  // covers an election
	idleMax     = 30 * time.Second // before a subscription without calls is dropped

	// settleTime is how long a new leader gives the gateways to attach their sessions before
	// it serves recovering subscribers, who would otherwise see everybody go offline.
	settleTime = time.Second
)

// publisher serves the subscriptions to this shard's users.
type publisher struct {
	*Source
	settled    time.Time
	post       *post
	confirming atomic.Bool

	mu            sync.Mutex // guards below
	subscriptions map[shard.ID]*subscription
	subscribed    int // users in all subscriptions
}

type subscription struct {
	token   uint64
	called  time.Time
	users   map[parley.UserID]struct{}
	changed map[parley.UserID]struct{}
	blocks  [][2]parley.UserID
	wake    chan struct{}
	inbox   *inbox // may be nil
}

var errNoSubscription = fmt.Errorf("%w: the presence subscription has ended", parley.Unavailable)

func startPublisher(s *Source) *publisher {
	p := &publisher{
		Source:        s,
		post:          postOf(s.opts.Peers.Node()),
		settled:       time.Now().Add(settleTime),
		subscriptions: make(map[shard.ID]*subscription),
	}
	updateCall.Handle(s.opts.Peers, p.serveUpdate)
	pollCall.Handle(s.opts.Peers, p.servePoll)
	return p
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (p *publisher) dropIdle(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.subscriptions {
		if now.Sub(s.called) >= idleMax && p.post.isIdle(s.inbox, now) {
			p.drop(id)
		}
	}
}

func (p *publisher) dropAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.subscriptions {
		p.drop(id)
	}
}

// end drops a subscription that its subscriber has given up.
func (p *publisher) end(id subscriptionID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.find(id) != nil {
		p.drop(id.Shard)
	}
}

// confirm ends all subscriptions unless a majority confirms the leader. It does not wait. The poll
// of an inbox would not show that the shard has hung or has another leader.
func (p *publisher) confirm() {
	if p.opts.Confirm == nil || mutant.On(mutant.LeaderPublishesUnconfirmed) || p.confirming.Swap(true) {
		return
	}
	go func() {
		defer p.confirming.Store(false)
		ctx, cancel := context.WithTimeout(p.ctx, callTimeout)
		defer cancel()
		if p.opts.Confirm(ctx) != nil {
			p.dropAll()
		}
	}()
}

// drop ends a shard's subscription, if it has one. The caller holds the lock.
func (p *publisher) drop(id shard.ID) {
	if s := p.subscriptions[id]; s != nil {
		p.opts.Registry.Unwatch(slices.Collect(maps.Keys(s.users)))
		p.subscribed -= len(s.users)
		delete(p.subscriptions, id)
		p.post.remove(p, s)
	}
}

// find returns a subscription, or nil, and keeps it alive. The caller holds the lock.
func (p *publisher) find(id subscriptionID) *subscription {
	s := p.subscriptions[id.Shard]
	if s == nil || s.token != id.Token || p.ctx.Err() != nil {
		return nil
	}
	s.called = time.Now()
	return s
}

func (p *publisher) serveUpdate(ctx context.Context, q update) (changes, error) {
	if own := p.opts.Peers.Own(); q.Home != own {
		return changes{}, fmt.Errorf("%w: the shard has the partitions %v, not %v", parley.Unavailable, own, q.Home)
	}
	if q.Recovering && !timing.Sleep(ctx, time.Until(p.settled)) {
		return changes{}, ctx.Err()
	}
	users, reply, err := p.apply(&q)
	if err != nil {
		return changes{}, err
	}
	// Reading after apply means that any later change is marked for the next call.
	reply.Status, err = p.serveQuery(ctx, users)
	return reply, err
}

// apply updates a subscription, and takes the users and blocks that the reply reports.
func (p *publisher) apply(q *update) (users []parley.UserID, reply changes, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if q.New && p.ctx.Err() == nil {
		p.drop(q.ID.Shard)
		s := &subscription{
			token: q.ID.Token, wake: make(chan struct{}, 1),
			users: make(map[parley.UserID]struct{}), changed: make(map[parley.UserID]struct{}),
		}
		p.subscriptions[q.ID.Shard], s.inbox = s, p.post.add(p, q)
	}
	s := p.find(q.ID)
	if s == nil {
		return nil, reply, errNoSubscription
	}
	var added, removed []parley.UserID
	for _, u := range q.Remove {
		if _, ok := s.users[u]; ok {
			delete(s.users, u)
			delete(s.changed, u)
			removed = append(removed, u)
		}
	}
	p.subscribed -= len(removed)
	for _, u := range q.Add {
		if _, ok := s.users[u]; !ok {
			if p.subscribed >= p.opts.SubscribedMax {
				continue // the subscriber reports the user as unknown
			}
			s.users[u], added = struct{}{}, append(added, u)
			p.subscribed++
		}
		users = append(users, u)
	}
	p.opts.Registry.Unwatch(removed)
	p.opts.Registry.Watch(added)
	for u := range s.changed {
		if len(users) >= 2*batchMax {
			break
		}
		users = append(users, u)
		delete(s.changed, u)
	}
	if len(s.changed) > 0 {
		p.announce(s)
	}
	reply.Blocks, s.blocks = s.blocks, nil
	if s.inbox != nil {
		reply.Inbox = s.inbox.id
	}
	return users, reply, nil
}

// servePoll reports whether a subscription has changes, after waiting up to pollWait for one.
func (p *publisher) servePoll(ctx context.Context, id subscriptionID) (bool, error) {
	timeout := time.After(pollWait)
	for {
		p.mu.Lock()
		s := p.find(id)
		ready := s != nil && len(s.changed)+len(s.blocks) > 0
		p.mu.Unlock()
		if s == nil {
			return false, errNoSubscription
		} else if ready {
			return true, nil
		}
		select {
		case <-s.wake:
		case <-p.ctx.Done():
			return false, errNoSubscription
		case <-timeout:
			return false, nil
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

// announce tells a subscriber that it has changes to fetch.
func (p *publisher) announce(s *subscription) {
	signal(s.wake)
	p.post.announce(s)
}

func (p *publisher) statusChanged(u parley.UserID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.subscriptions {
		if _, ok := s.users[u]; ok {
			s.changed[u] = struct{}{}
			p.announce(s)
		}
	}
}

func (p *publisher) blockChanged(a, b parley.UserID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.subscriptions { // all, because a shard may watch b without watching a
		if len(s.blocks) < blocksMax && !mutant.On(mutant.LeaderBlockStaysHome) {
			s.blocks = append(s.blocks, [2]parley.UserID{a, b})
			p.announce(s)
		}
	}
}
