package search

import (
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// Limits of the cached queues.
const (
	queuesMax     = 2048
	userQueuesMax = 8       // at one shard
	spansMax      = 1 << 19 // 32 MiB
	// pinnedFor is how long others cannot evict a search that ran out of budget. Searches that evicted each other would never end.
	pinnedFor = 5 * time.Second
)

// queueOwner is a user at a shard. A split or a restore changes it, and so invalidates the queues.
type queueOwner struct {
	who         parley.Identity
	partitions  shard.Range
	incarnation parley.Incarnation
}

type queueKey struct {
	search uint64 // a hash of the search's ID, text and filters
	owner  queueOwner
}

var keySeed = maphash.MakeSeed()

func keyOf(s *chat.Service, p *sortedPart) queueKey {
	q := &p.Query
	search := fmt.Sprintln(p.At.Search, q.Sender, q.Kind, q.Kinds, q.Since.UnixMicro(), q.Until.UnixMicro(), q.Archive, q.Text)
	return queueKey{maphash.String(keySeed, search), queueOwner{q.By, own(s), s.Engine().Incarnation()}}
}

type cachedQueue struct {
	key    queueKey
	queue  *queue
	pinned time.Time // until then
}

// queueCache keeps queues between requests. A search that has lost its queue reads down to its cursor again.
type queueCache struct {
	mu    sync.Mutex     // guards below
	all   []*cachedQueue // the least recently used first
	spans int
}

// queues serves all shards of a node, which share its memory.
var queues queueCache

// take removes a queue from the cache. It returns nil if there is none, and an error if a new one would not fit.
func (c *queueCache) take(key queueKey, now time.Time) (*queue, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.all, func(cached *cachedQueue) bool { return cached.key == key }); i >= 0 {
		return c.remove(i), nil
	}
	oldest, owned := 0, 0
	for i, cached := range slices.Backward(c.all) {
		if cached.key.owner != key.owner {
			continue
		}
		if owned > 0 { // probably abandoned while the user typed on
			cached.pinned = time.Time{}
		}
		oldest, owned = i, owned+1
	}
	if owned >= userQueuesMax {
		c.remove(oldest)
	}
	for len(c.all) >= queuesMax || c.spans >= spansMax {
		i := slices.IndexFunc(c.all, func(cached *cachedQueue) bool { return now.After(cached.pinned) })
		if i < 0 {
			return nil, fmt.Errorf("%w: too many unfinished message searches; retry later", parley.Overloaded)
		}
		c.remove(i)
	}
	return nil, nil
}

func (c *queueCache) remove(i int) *queue {
	q := c.all[i].queue
	c.all, c.spans = slices.Delete(c.all, i, i+1), c.spans-cap(q.spans)
	return q
}

func (c *queueCache) put(key queueKey, q *queue, pinned time.Time) {
	if len(q.spans) < cap(q.spans)/2 {
		q.spans = append([]span(nil), q.spans...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all, c.spans = append(c.all, &cachedQueue{key, q, pinned}), c.spans+cap(q.spans)
}
