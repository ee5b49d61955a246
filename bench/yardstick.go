package bench

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/parleychat/parley/internal/base/offheap"
)

// memoryTime is how long the processor waits for a line of memory that none of its
// caches holds: what a store with a million conversations mostly waits for, and what
// differs most between machines that look alike. Each line says which is read next.
func memoryTime() time.Duration {
	const lines, line, reads = 1 << 20, 64, 1 << 18
	way := offheap.Map(lines * line)
	defer offheap.Unmap(way)
	rng := rand.New(rand.NewPCG(1, 1))
	order := make([]uint32, lines)
	for i := range order {
		order[i] = uint32(i)
	}
	for i := lines - 1; i > 0; i-- { // one way through all: Sattolo 1986
		j := rng.IntN(i)
		order[i], order[j] = order[j], order[i]
	}
	for i, next := range order {
		binary.LittleEndian.PutUint32(way[i*line:], next*line)
	}
	began, at := time.Now(), uint32(0)
	for range reads {
		at = binary.LittleEndian.Uint32(way[at:])
	}
	took := time.Since(began)
	if int(at) >= len(way) { // never, but then the reads are needed
		return 0
	}
	return took / reads
}
