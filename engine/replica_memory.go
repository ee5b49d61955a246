package engine

// ShareMemory makes this replica one of n that share Options.RowMemory and Options.BlockCache.
// It may be called from any goroutine, whenever n changes. It does nothing with Options.Budget.
func (r *Replica) ShareMemory(n int) {
	e := r.e
	if e.opts.Budget != nil {
		return
	}
	r.sharing.Lock()
	r.sharers = max(n, 1)
	e.segments.cache.Resize(int64(e.opts.BlockCache / r.sharers))
	r.sharing.Unlock()
	r.approachShare()
}

// approachShare moves the limit of the rows towards the replica's share, and reports whether
// rows must be evicted for that. The limit falls with them, because commands are refused while
// they are far above it.
func (r *Replica) approachShare() bool {
	e := r.e
	r.sharing.Lock()
	defer r.sharing.Unlock()
	share := int64(max(e.opts.RowMemory/max(r.sharers, 1), 1))
	limit := max(share, min(e.rowLimit.Load(), e.rowBytes.Load()/16*15))
	e.rowLimit.Store(limit)
	return limit > share
}

// blockLimit returns the size of the block cache.
func (e *Engine) blockLimit() int64 {
	if e.replica == nil {
		return int64(e.opts.BlockCache)
	}
	e.replica.sharing.Lock()
	defer e.replica.sharing.Unlock()
	return int64(e.opts.BlockCache / max(e.replica.sharers, 1))
}
