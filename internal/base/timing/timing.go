// Package timing is for knowing how long messages spend on each part of their way:
// a clock that is cheap to read, a histogram that takes many messages at once, and a
// memory for what happened last.
package timing

import (
	"math/bits"
	"sort"
	"time"
)

var began = time.Now()

// Now is a moment: the time since this process began, by a clock that nobody sets.
// Moments are only to be compared with each other.
func Now() time.Duration { return time.Since(began) }

// Of is the moment at which t was read from time.Now.
func Of(t time.Time) time.Duration { return t.Sub(began) }

// Date is when a moment was by the machine's clock, as that stands now.
func Date(moment time.Duration) time.Time { return time.Now().Add(moment - Now()) }

// Histogram counts messages by how long something took. It is not safe for use by
// several goroutines at once.
type Histogram struct {
	// Buckets counts in [0] what took at most Bound(0), in [i] what took longer than
	// Bound(i-1) and at most Bound(i), and in the last all above.
	Buckets [28]uint64
	Count   uint64
	Sum     time.Duration // of all messages
}

// shortest is the binary logarithm of the first bound, in nanoseconds.
const shortest = 8

// Bound is the upper end of a bucket other than the last: 256 ns, and twice as much for
// each that follows, up to 17 s.
func Bound(bucket int) time.Duration { return 1 << (shortest + bucket) }

// Add counts messages that took so long, each. Less than nothing is nothing.
func (h *Histogram) Add(took time.Duration, messages int) {
	took = max(took, 0)
	bucket := 0
	if took > 1<<shortest {
		bucket = min(bits.Len64(uint64(took-1))-shortest, len(h.Buckets)-1)
	}
	h.Buckets[bucket] += uint64(messages)
	h.Count += uint64(messages)
	h.Sum += took * time.Duration(messages)
}

// Merge adds what another one has counted.
func (h *Histogram) Merge(o *Histogram) {
	for i, n := range o.Buckets {
		h.Buckets[i] += n
	}
	h.Count += o.Count
	h.Sum += o.Sum
}

// Recent holds the newest of what was added, up to a number. The zero value holds
// nothing; it grows as it is used.
type Recent[T any] struct {
	Max     int // how many are held: a power of two
	items   []T
	added   uint64
	skipped uint64 // what was added before the first of items
}

// Add puts something in the place of the oldest, and returns its number: 1, 2, 3, …
func (r *Recent[T]) Add(v T) (number uint64) {
	if len(r.items) < r.Max {
		r.items = append(r.items, v)
	} else {
		r.items[(r.added-r.skipped)&uint64(len(r.items)-1)] = v
	}
	r.added++
	return r.added
}

// Resize changes Max, and keeps the newest that fit under their numbers.
func (r *Recent[T]) Resize(most int) {
	if most == r.Max {
		return
	}
	items := make([]T, min(len(r.items), most))
	skipped := r.added - uint64(len(items))
	for i := range items {
		items[i] = *r.At(skipped + 1 + uint64(i))
	}
	r.Max, r.items, r.skipped = most, items, skipped
}

// Newest is the number of what was added last, 0 where nothing was.
func (r *Recent[T]) Newest() uint64 { return r.added }

// First is the number of the first that something is true of, where it is true of all that
// were added later. Without any it is the next number.
func (r *Recent[T]) First(of func(*T) bool) (number uint64) {
	oldest := r.added + 1 - uint64(len(r.items))
	return oldest + uint64(sort.Search(len(r.items), func(i int) bool { return of(r.At(oldest + uint64(i))) }))
}

// At is what was added with a number, nil where it is not held any more.
func (r *Recent[T]) At(number uint64) *T {
	if number == 0 || number > r.added || r.added-number >= uint64(len(r.items)) {
		return nil
	}
	return &r.items[(number-1-r.skipped)&uint64(r.Max-1)]
}
