package logs

import (
	"cmp"
	"math"

	"github.com/parleychat/parley/engine"
)

// engineSizes returns the engine's options for the sizes in Options. Zero selects the default.
func engineSizes(writeBufferSize, cacheSize int) engine.Options {
	head, cache := cmp.Or(writeBufferSize, 6<<20), cmp.Or(cacheSize, 64<<20)
	o := engine.Options{
		Partitions:   32,
		HeadSize:     head,
		HeadsMax:     2,             // the log keeps two more buffers
		RowMemory:    cache / 4 * 3, // the store caches records in what rows leave of it
		BlockCache:   cache / 4,
		ReserveBytes: 8 * uint64(head),
		// Callers wait for their results, which limits the queue. This limit would refuse single
		// records of a batch, and let later ones of the same log pass them.
		WaitingMax: math.MaxInt32,
	}
	o.SetEmbedded()
	return o
}
