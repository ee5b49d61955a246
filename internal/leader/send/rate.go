package send

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/parleychat/parley"
)

// rateLimit limits the sends to a conversation in each second. Conversations share counters by
// hash, so its memory is constant. One in thousands is therefore limited with a flooded one.
type rateLimit struct {
	limit    uint32
	rejected atomic.Uint64
	seed     maphash.Seed
	counters []atomic.Uint64 // the Unix second in the upper half, and its sends in the lower
}

const rateCounters = 1 << 14

func newRateLimit(limit int) *rateLimit {
	return &rateLimit{limit: uint32(limit), seed: maphash.MakeSeed(), counters: make([]atomic.Uint64, rateCounters)}
}

// allows counts a send, and reports whether it is within the limit.
func (l *rateLimit) allows(c parley.ConversationID, second int64) bool {
	counter, now := l.counter(c), uint64(uint32(second))<<32
	for {
		was := counter.Load()
		next := was + 1
		if was&^0xffffffff != now {
			next = now + 1
		}
		if uint32(next) > l.limit {
			l.rejected.Add(1)
			return false
		}
		if counter.CompareAndSwap(was, next) {
			return true
		}
	}
}

func (l *rateLimit) counter(c parley.ConversationID) *atomic.Uint64 {
	return &l.counters[maphash.Bytes(l.seed, c[:])%rateCounters]
}
