package memory

import "github.com/parleychat/parley/internal/base/fair"

// Small is the size up to which an item is not counted. The length of its queue limits those.
const Small = 4 << 10

// Budget limits the bytes of the large items in a queue. It is safe for concurrent use.
type Budget struct {
	limit int
	bytes fair.Places[[16]byte]
}

// NewBudget returns a budget of so many bytes.
func NewBudget(limit int) *Budget { return &Budget{limit: limit} }

// Take reserves n bytes, or reports that there is no space. The upper half is for callers who hold nothing.
func (b *Budget) Take(caller [16]byte, n int) bool {
	return n <= Small || b.bytes.TakeN(caller, n, fair.Limit{Max: b.limit / 2, Reserve: b.limit - b.limit/2, Little: n})
}

// Release undoes a successful Take.
func (b *Budget) Release(caller [16]byte, n int) {
	if n > Small {
		b.bytes.ReleaseN(caller, n)
	}
}
