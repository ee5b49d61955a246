package status

import (
	"context"
	"math/rand/v2"
	"sync"

	"github.com/parleychat/parley/internal/shard"
)

// courier polls the inboxes that other nodes have for this one.
type courier struct {
	node *shard.Node
	id   uint64

	mu      sync.Mutex // guards below, and the fields of rounds and waiters
	rounds  map[inboxID]*round
	waiters map[uint64]*waiter // by token
}

// round is the polling of one inbox. It has a goroutine.
type round struct {
	waiters int
	gone    []uint64
}

// waiter is one subscription. It gets its news also before it has joined a round.
type waiter struct {
	changed chan struct{} // signals that there is something to fetch
	ended   chan struct{} // signals that the home has dropped the subscription
	lost    chan struct{} // signals that its round has failed
	round   *round
}

func courierOf(n *shard.Node) *courier {
	return shard.Shared(n, func() *courier {
		return &courier{node: n, id: rand.Uint64() | 1, rounds: map[inboxID]*round{}, waiters: map[uint64]*waiter{}}
	})
}

// open must precede a subscription's first call.
func (c *courier) open(token uint64, changed chan struct{}) *waiter {
	w := &waiter{changed: changed, ended: make(chan struct{}, 1), lost: make(chan struct{}, 1)}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiters[token] = w
	return w
}

func (c *courier) close(token uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.waiters[token].round; r != nil {
		r.waiters, r.gone = r.waiters-1, append(r.gone, token)
	}
	delete(c.waiters, token)
}

// join has a subscription's inbox polled, unless that is done already.
func (c *courier) join(w *waiter, id inboxID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.round != nil {
		return
	}
	w.round = c.rounds[id]
	if w.round == nil {
		w.round = &round{}
		c.rounds[id] = w.round
		go c.run(w.round, id)
	}
	w.round.waiters++
}

// run polls until a call fails or nobody waits.
func (c *courier) run(r *round, id inboxID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer delete(c.rounds, id)
	for q := (inboxPoll{Node: c.id, Inbox: id.Number}); r.waiters+len(r.gone) > 0; {
		q.Gone, r.gone = r.gone, nil
		c.mu.Unlock()
		ctx, cancel := context.WithTimeout(c.node.Context(), callTimeout)
		news, err := inboxCall.CallNode(ctx, c.node, id.Address, q)
		cancel()
		if c.mu.Lock(); err != nil {
			c.fail(r)
			return
		}
		q.Seen = news.Newest
		for _, token := range news.Changed {
			if w := c.waiters[token]; w != nil {
				signal(w.changed)
			} else {
				r.gone = append(r.gone, token)
			}
		}
		for _, token := range news.Ended {
			if w := c.waiters[token]; w != nil {
				signal(w.ended)
			}
		}
	}
}

func (c *courier) fail(r *round) {
	for _, w := range c.waiters {
		if w.round == r {
			w.round = nil
			signal(w.lost)
		}
	}
}
