package engine

import (
	"slices"

	"github.com/parleychat/parley/tiering/segment"
)

// preload reads the newest segments into the page cache, up to the size of the engine's caches. They were written
// past it, and a program that has just opened its store would otherwise fetch them one block at a time.
func (e *Engine) preload() {
	set := e.segments.acquire()
	defer e.segments.release(set)
	readers := readersOf(set.all)
	slices.Reverse(readers)
	segment.Preload(e.upkeep.ctx, readers, int64(e.opts.RowMemory+e.opts.BlockCache))
}
