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
// that several ask for at once is read once.
type BlockCache struct {
	shards  [cacheShards]cacheShard
	readers atomic.Uint64 // numbers given
	hits    atomic.Uint64
	misses  atomic.Uint64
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
	max   int64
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
		c.shards[i].max = bytes / cacheShards
	}
	return c
}

// Resize changes the number of bytes, and drops what is above it.
func (c *BlockCache) Resize(bytes int64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		s.max = bytes / cacheShards
		s.shrink()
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

func (c *BlockCache) shard(k cacheKey) *cacheShard {
	return &c.shards[mix(k.reader<<44^uint64(k.block))%cacheShards]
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
	s.settle(e)
	close(b.ready)
	return b.block, b.err
}

// settle counts a block that was read. One that could not be read goes: another try may do
// better.
func (s *cacheShard) settle(e *list.Element) {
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
		s.shrink()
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
	s.shrink()
}

func (s *cacheShard) remove(e *list.Element) {
	b := e.Value.(*cached)
	s.order.Remove(e)
	delete(s.all, b.key)
	s.bytes -= b.bytes
}

// shrink pushes out what was used longest ago. What is being read counts
// nothing yet, and stays.
func (s *cacheShard) shrink() {
	for e := s.order.Back(); e != nil && s.bytes > s.max; {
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
