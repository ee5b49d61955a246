package request

import (
	"sync"

	"github.com/parleychat/parley/internal/chat"
)

// pageItems holds a page of history until it is encoded. Reusing it saves about half of the bytes that a page allocates.
type pageItems [chat.PageMax]chat.Item

var itemsPool = sync.Pool{New: func() any { return new(pageItems) }}

// release clears the items that were used, so that the pool keeps no message alive.
func (p *pageItems) release() {
	used := 0
	for used < len(p) && (p[used].Withheld != 0 || p[used].Message.Seq != 0) {
		used++
	}
	clear(p[:used])
	itemsPool.Put(p)
}
