package segment

// A short block ends with a run, before it reaches blockTarget, so that a read decodes little of other conversations.
// Each one adds an entry to the index in memory. Those entries are charged to the block cache, and can take half of it.
const (
	// shortBlockMin is the size from which a block can end with its run.
	shortBlockMin = 4 << 10
	// shortSegmentMax is the most that the inputs of a merge with short blocks hold, before compression.
	shortSegmentMax = 1 << 30
)

// shortBlocks is a writer's account of index memory, in bytes. The zero value allows no short block.
type shortBlocks struct {
	cache   *BlockCache
	limit   int64 // of the cache's total
	credit  int64 // what the inputs are charged, and the writer has not used
	charged int64
}

// UseShortBlocks has the writer end blocks early while the cache can pay for their index. inputs are the segments that
// the new one replaces. Merges leave a quarter of the limit to flushes, whose messages are read most.
func (w *Writer) UseShortBlocks(c *BlockCache, inputs []*Reader) {
	s, raw := shortBlocks{cache: c, limit: c.indexLimit()}, uint64(0)
	for _, r := range inputs {
		s.credit += r.charged
		raw += r.info.Raw
	}
	if len(inputs) > 0 {
		s.limit -= s.limit / 4
	}
	if raw <= shortSegmentMax {
		w.short = s
	}
}

// take pays for one short block, or returns false.
func (s *shortBlocks) take() bool {
	switch {
	case s.cache == nil || s.cache.index.Load()-s.credit+blockEntrySize > s.limit:
		return false
	case s.credit > 0:
		s.credit -= blockEntrySize
	default:
		s.charged += blockEntrySize
		s.cache.index.Add(blockEntrySize)
	}
	return true
}

// release ends the account. The segment's reader is charged instead.
func (s *shortBlocks) release() {
	if s.cache != nil {
		s.cache.index.Add(-s.charged)
	}
	*s = shortBlocks{}
}

// ChargeIndex charges the reader's cache, until Close, for the index entries that full blocks would not need.
// Call it before the reader is shared, if the segment can have short blocks.
func (r *Reader) ChargeIndex() {
	if r.cache != nil && r.info.Raw <= shortSegmentMax+shortSegmentMax/8 { // an output can have more headers than its inputs
		r.charged = max(int64(r.info.Blocks)-int64(r.info.Raw/blockTarget)-1, 0) * blockEntrySize
		r.cache.index.Add(r.charged)
	}
}

// mayCopyFrom reports whether the writer may copy compressed blocks of an input. Each copy ends the block before it,
// so copies would carry short blocks into a segment that must have none.
func (w *Writer) mayCopyFrom(r *Reader) bool {
	const tolerated = 32 // one entry in this many
	return w.compress && (w.short.cache != nil || r.charged <= int64(len(r.blockIndex))/tolerated)
}
