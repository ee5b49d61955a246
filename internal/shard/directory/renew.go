package directory

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

// stream is a store's position in the log of one Home. Its lease is renewed together with the others
// of the home's node. Whenever that is not possible, it has a goroutine that follows the shard's leader.
type stream struct {
	shard.Range
	home    uint64
	log     changes       // those that were applied
	created time.Duration // by store.now, like leased
	leased  time.Duration // when the lease ends; it ends at once when the stream is replaced

	node    string        // in whose renewals it takes part, from the next one on; "" for none
	shared  bool          // a renewal has included it
	alone   bool          // renewAlone runs
	refused time.Duration // until when it joins no renewals
}

// separate has a stream renewed by itself. The caller holds the lock.
func (c *store[E]) separate(s *stream) {
	if c.nodes[s.node][s.From] == s {
		delete(c.nodes[s.node], s.From)
		s.refused = c.now() + c.opts.Lease
	}
	s.node, s.shared = "", false
	if !s.alone {
		s.alone = true
		c.background(func() { c.renewAlone(s) })
	}
}

// renewAlone keeps a request waiting at a home, until the stream is replaced or shared.
func (c *store[E]) renewAlone(s *stream) {
	for c.life.Err() == nil {
		c.mu.Lock()
		alone := c.streams[s.Range] == s && !s.shared
		s.alone = alone
		c.mu.Unlock()
		if !alone {
			return
		}
		ctx, cancel := context.WithTimeout(c.life, c.opts.Lease)
		_, err := c.exchange(ctx, shard.SetOf(s.From), request{Wait: true}, nil)
		cancel()
		if err != nil {
			time.Sleep(c.opts.Lease / 20)
		}
	}
}

// share adds a stream to the renewals of the node that its home has named. The caller holds the lock.
func (c *store[E]) share(s *stream, node string) {
	if node == "" || s.node != "" || c.now() < s.refused {
		return
	}
	if c.nodes[node] == nil {
		c.nodes[node] = map[shard.ID]*stream{}
		c.background(func() {
			for c.life.Err() == nil && c.renew(node, true) {
			}
		})
	}
	s.node, c.nodes[node][s.From] = node, s
}

// Renew makes one exchange with a node, without waiting for a change. Only a simulation calls it.
func (c *Cache[E]) Renew(node string) { c.renew(node, false) }

// renew makes one exchange with a node. It reports false if the node has no streams any more.
func (c *store[E]) renew(node string, wait bool) bool {
	q, asked := renewal{Holder: c.id, Wait: wait}, map[shard.ID]*stream{}
	c.mu.Lock()
	for id, s := range c.nodes[node] {
		if c.streams[s.Range] != s {
			delete(c.nodes[node], id)
			continue
		}
		s.shared, asked[id] = true, s
		q.Homes = append(q.Homes, position{id, s.home, s.log.end()})
	}
	if len(asked) == 0 {
		delete(c.nodes, node)
		c.mu.Unlock()
		return false
	}
	slices.SortFunc(q.Homes, func(a, b position) int { return cmp.Compare(a.Shard, b.Shard) }) // a simulation must be repeatable
	sent := c.now()
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(c.life, c.opts.Lease)
	defer cancel()
	a, err := renewCall.CallNode(ctx, c.opts.Peers.Node(), node, q)
	if err != nil {
		a = renewed{Refused: slices.Collect(maps.Keys(asked))}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range a.Granted {
		if s := asked[g.Shard]; s != nil && c.streams[s.Range] == s {
			_ = c.accept(s.Range, sent, &response[E]{Held: a.Held, Home: g.Home, Changes: g.Changes}, nil) // the next renewal has the changes again
		}
	}
	for _, id := range a.Refused {
		if s := asked[id]; s != nil {
			c.separate(s)
		}
	}
	return true
}
