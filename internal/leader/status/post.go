package status

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
)

// A node has an inbox for each node whose leaders subscribe to its users. One poll of the inbox
// replaces those of all these subscriptions, and its size does not depend on their number.
var inboxCall = shard.Method[inboxPoll, inboxNews]{Name: "leader.status-inbox"}

type inboxID struct {
	Address string // of the node that has it
	Number  uint64 // random; an inbox ends with its last subscription
}

type inboxPoll struct {
	Node, Inbox uint64
	Seen        uint64   // inboxNews.Newest of the last answer
	Gone        []uint64 // the tokens of subscriptions that have been given up
}

// inboxNews has the tokens of subscriptions.
type inboxNews struct {
	Newest         uint64
	Changed, Ended []uint64
}

// post has the inboxes of a node. Take a publisher's lock before its own.
type post struct {
	node *shard.Node

	mu         sync.Mutex // guards below, and the inboxes
	inboxes    map[uint64]*inbox
	publishers map[*publisher]int // their subscriptions
	checking   bool               // check runs
}

type inbox struct {
	id            inboxID
	node          uint64
	polled        time.Time
	subscriptions map[uint64]source // by token
	news          map[uint64]uint64 // tokens that have changed or ended, each with its number
	newest        uint64
	wake          chan struct{} // closed and replaced with news; nil while no poll waits
}

// source is where a subscription is stored.
type source struct {
	publisher *publisher
	id        subscriptionID
}

func postOf(n *shard.Node) *post {
	return shard.Shared(n, func() *post {
		p := &post{node: n, inboxes: map[uint64]*inbox{}, publishers: map[*publisher]int{}}
		inboxCall.Handle(n.Peers(), p.servePoll)
		return p
	})
}

// add records a new subscription, and returns its inbox, or nil if the node has no address.
func (p *post) add(of *publisher, q *update) *inbox {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publishers[of]++
	if !p.checking {
		p.checking = true
		go p.check()
	}
	if p.node.Address() == "" {
		return nil
	}
	b := p.inboxes[q.Node]
	if b == nil {
		b = &inbox{
			id:            inboxID{p.node.Address(), rand.Uint64()},
			node:          q.Node,
			polled:        time.Now(),
			subscriptions: map[uint64]source{},
			news:          map[uint64]uint64{},
		}
		p.inboxes[q.Node] = b
	}
	b.subscriptions[q.ID.Token] = source{of, q.ID}
	return b
}

func (p *post) remove(of *publisher, s *subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publishers[of]--
	if p.publishers[of] == 0 {
		delete(p.publishers, of)
	}
	if b := s.inbox; b != nil {
		if delete(b.subscriptions, s.token); len(b.subscriptions) == 0 {
			delete(p.inboxes, b.node)
		}
		if time.Since(b.polled) < idleMax {
			b.add(s.token)
		} else { // the subscribers have gone, or poll each subscription
			delete(b.news, s.token)
		}
	}
}

func (p *post) announce(s *subscription) {
	if s.inbox != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		s.inbox.add(s.token)
	}
}

func (b *inbox) add(token uint64) {
	b.newest++
	b.news[token] = b.newest
	if b.wake != nil {
		close(b.wake)
		b.wake = nil
	}
}

// isIdle reports whether an inbox, which may be nil, has not been polled for idleMax.
func (p *post) isIdle(b *inbox, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return b == nil || now.Sub(b.polled) >= idleMax
}

// check confirms the leaders that have subscriptions, and drops idle ones, until none is left.
func (p *post) check() {
	for round := time.Duration(1); timing.Sleep(p.node.Context(), pollWait); round++ {
		p.mu.Lock()
		publishers := slices.Collect(maps.Keys(p.publishers))
		p.checking = len(publishers) > 0
		p.mu.Unlock()
		if len(publishers) == 0 {
			return
		}
		for _, of := range publishers {
			if of.confirm(); round%(idleMax/pollWait) == 0 {
				of.dropIdle(time.Now())
			}
		}
	}
}

// servePoll returns the news that the caller has not seen, after waiting up to pollWait for some.
func (p *post) servePoll(ctx context.Context, q inboxPoll) (news inboxNews, err error) {
	var gone []source
	p.mu.Lock()
	b := p.inboxes[q.Node]
	if b == nil || b.id.Number != q.Inbox {
		p.mu.Unlock()
		return news, errNoSubscription
	}
	for _, token := range q.Gone {
		if s, ok := b.subscriptions[token]; ok {
			gone = append(gone, s)
		}
	}
	maps.DeleteFunc(b.news, func(_, number uint64) bool { return number <= q.Seen })
	b.polled = time.Now()
	if b.wake == nil {
		b.wake = make(chan struct{})
	}
	wake, empty := b.wake, len(b.news) == 0
	p.mu.Unlock()
	for _, s := range gone {
		s.publisher.end(s.id)
	}
	if empty {
		select {
		case <-wake:
		case <-time.After(pollWait):
		case <-ctx.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	news.Newest = b.newest
	for token := range b.news {
		if _, ok := b.subscriptions[token]; ok {
			news.Changed = append(news.Changed, token)
		} else {
			news.Ended = append(news.Ended, token)
		}
	}
	return news, nil
}
