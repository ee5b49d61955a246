package segment

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"
)

// BlockCache keeps decoded message blocks, those used last, up to a number of
// bytes. Readers share it; its methods may be called from any goroutine. A block
// of a local file enters when it is missed twice in a short time.
type BlockCache struct {
	shards  [cacheShards]cacheShard
	readers atomic.Uint64 // numbers given
	hits    atomic.Uint64
	misses  atomic.Uint64
	size    atomic.Int64
	index   atomic.Int64       // bytes of index entries for short blocks, which count against size
	missed  [512]atomic.Uint64 // hashes of the keys that were missed last
}

const cacheShards = 16

// CacheStats counts what a cache did since it was made, and what it holds.
type CacheStats struct {
	Hits, Misses uint64
	Bytes        int64
	Blocks       int
}

type cacheKey struct {
	reader uint64
	block  int64 // its number, or its place
}

type cacheShard struct {
	mu    sync.Mutex // guards below
	all   map[cacheKey]*list.Element
	order list.List // of *cached, the one used last in front
	bytes int64
}

type cached struct {
	key   cacheKey
	ready chan struct{} // closed once block and err stand
	block *block
	err   error
	bytes int64 // counted; 0 while it is being read
}

// NewBlockCache makes a cache of so many bytes. Blocks in use are counted until
// others push them out, and then live on with their users.
func NewBlockCache(bytes int64) *BlockCache {
	c := new(BlockCache)
	for i := range c.shards {
		c.shards[i].all = make(map[cacheKey]*list.Element)
	}
	c.size.Store(bytes)
	return c
}

// Resize changes the number of bytes, and drops what is above it.
func (c *BlockCache) Resize(bytes int64) {
	c.size.Store(bytes)
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		s.shrink(c.shardLimit())
		s.mu.Unlock()
	}
}

// Stats counts.
func (c *BlockCache) Stats() CacheStats {
	s := CacheStats{Hits: c.hits.Load(), Misses: c.misses.Load()}
	for i := range c.shards {
		h := &c.shards[i]
		h.mu.Lock()
		s.Bytes += h.bytes
		s.Blocks += h.order.Len()
		h.mu.Unlock()
	}
	return s
}

func (c *BlockCache) indexLimit() int64 { return c.size.Load() / 2 }

func (c *BlockCache) shardLimit() int64 {
	return (c.size.Load() - min(c.index.Load(), c.indexLimit())) / cacheShards
}

func (k cacheKey) hash() uint64 { return mix(k.reader<<44 ^ uint64(k.block)) }

func (c *BlockCache) shard(k cacheKey) *cacheShard { return &c.shards[k.hash()%cacheShards] }

// admits reports whether a block is cached, or was missed recently. Otherwise it records a miss. Most blocks are read
// once, and allocating them would cost more than reading them from the page cache.
func (c *BlockCache) admits(k cacheKey) bool {
	if h := k.hash(); c.has(k) || c.missed[h%uint64(len(c.missed))].Swap(h) == h {
		return true
	}
	c.misses.Add(1)
	return false
}

// get reads a block unless it is there. Of several who ask at once one reads; if his context
// ends, another one does.
func (c *BlockCache) get(ctx context.Context, k cacheKey, read func() (*block, error)) (*block, error) {
	s := c.shard(k)
	for {
		s.mu.Lock()
		e := s.all[k]
		if e == nil {
			break
		}
		s.order.MoveToFront(e)
		s.mu.Unlock()
		c.hits.Add(1)
		b := e.Value.(*cached)
		select {
		case <-b.ready:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if ctx.Err() != nil || !errors.Is(b.err, context.Canceled) && !errors.Is(b.err, context.DeadlineExceeded) {
			return b.block, b.err
		}
	}
	b := &cached{key: k, ready: make(chan struct{})}
	e := s.order.PushFront(b)
	s.all[k] = e
	s.mu.Unlock()
	c.misses.Add(1)
	b.block, b.err = read()
	s.settle(e, c.shardLimit())
	close(b.ready)
	return b.block, b.err
}

// settle counts a block that was read. One that could not be read goes: another try may do
// better.
func (s *cacheShard) settle(e *list.Element, limit int64) {
	b := e.Value.(*cached)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.all[b.key] != e: // its reader was closed
	case b.err != nil:
		s.remove(e)
	default:
		b.bytes = b.block.size()
		s.bytes += b.bytes
		s.shrink(limit)
	}
}

// has reports whether a block is there, or is being read.
func (c *BlockCache) has(k cacheKey) bool {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[k] != nil
}

// put adds a block that was read beside another one, unless it is there.
func (c *BlockCache) put(k cacheKey, b *block) {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[k] != nil {
		return
	}
	n := &cached{key: k, ready: make(chan struct{}), block: b, bytes: b.size()}
	close(n.ready)
	s.all[k] = s.order.PushFront(n)
	s.bytes += n.bytes
	s.shrink(c.shardLimit())
}

func (s *cacheShard) remove(e *list.Element) {
	b := e.Value.(*cached)
	s.order.Remove(e)
	delete(s.all, b.key)
	s.bytes -= b.bytes
}

// shrink pushes out what was used longest ago. What is being read counts
// nothing yet, and stays.
func (s *cacheShard) shrink(limit int64) {
	for e := s.order.Back(); e != nil && s.bytes > limit; {
		before := e.Prev()
		if e.Value.(*cached).bytes > 0 {
			s.remove(e)
		}
		e = before
	}
}

// drop forgets the blocks of a reader.
func (c *BlockCache) drop(reader uint64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		for k, e := range s.all {
			if k.reader == reader {
				s.remove(e)
			}
		}
		s.mu.Unlock()
	}
}
