package engine

import (
	"encoding/binary"
	"math/bits"
)

// arena gives blocks of bytes to the rows of one partition. Its partition is
// locked.
//
// Pages are cut into pieces, each with blocks of one class. Rows that change go from
// class to class and leave free blocks behind, and each class keeps as many as it ever
// needed at once: before they are many, all rows are to move to another arena
// (conversations.compact).
type arena struct {
	from     *slabs
	*byClass                   // nil until the first block
	rest     []byte            // of the newest page, in no piece yet
	large    map[int][]uintptr // free, by their bytes
	pages    [][]byte
	taken    int // bytes of the pages
	used     int // bytes of the blocks given out
	idle     int // bytes of those that were taken back since
}

type byClass struct {
	free  [classes]uintptr // of each class, linked through their first 8 bytes
	fresh [classes][]byte  // of the newest piece of a class, not yet used
}

// sparse reports whether more than a fifth of the blocks is free, but for some. Right after all rows have moved
// none is.
func (a *arena) sparse() bool { return a.idle > a.used/4+sparseMin }

const sparseMin = 16 << 10

// give gives all pages back. Nobody may look at a block any more.
func (a *arena) give() {
	for _, p := range a.pages {
		a.from.release(p)
	}
}

// Blocks come in classes: every 32 bytes up to 1 KiB, then eight to each
// doubling up to 32 KiB. What is larger takes whole pages.
const (
	blockStep  = 32
	smallMax   = 1 << 10
	classedMax = 32 << 10
	classes    = smallMax/blockStep + 5*8
)

// classOf is the class of a size and the bytes of its blocks.
func classOf(size int) (class, bytes int) {
	if size <= smallMax {
		class = max((size+blockStep-1)/blockStep, 1) - 1
		return class, (class + 1) * blockStep
	}
	double := bits.Len(uint(size-1)) - 11 // 0 for up to 2 KiB
	step := smallMax << double / 8
	n := (size - smallMax<<double + step - 1) / step
	return smallMax/blockStep + double*8 + n - 1, smallMax<<double + n*step
}

// roomFor is how many bytes a block for this size takes.
func roomFor(size int) int {
	if size > classedMax {
		return (size + pageSize - 1) / pageSize * pageSize
	}
	_, n := classOf(size)
	return n
}

// pieceFor is the bytes of a piece with blocks of n bytes: 4 KiB or a little less, or
// one block. Blocks are even in number, so that each piece begins where a line of the
// processor's cache does.
func pieceFor(n int) int {
	const most = 4 << 10
	return max(most/2/n*2, 1) * n
}

// alloc returns the address of a block. What stands in it is anybody's.
func (a *arena) alloc(size int) uintptr {
	if a.byClass == nil {
		a.byClass = new(byClass)
	}
	a.used += roomFor(size)
	if size > classedMax {
		return a.allocLarge(roomFor(size))
	}
	class, n := classOf(size)
	if at := a.free[class]; at != 0 {
		a.idle -= n
		a.free[class] = uintptr(binary.LittleEndian.Uint64(block(at, 8)))
		return at
	}
	if len(a.fresh[class]) < n {
		a.fresh[class] = a.piece(pieceFor(n))
	}
	at := address(a.fresh[class])
	a.fresh[class] = a.fresh[class][n:]
	return at
}

// piece is the next of the newest page, or the first of another.
func (a *arena) piece(size int) []byte {
	if len(a.rest) < size {
		a.rest = a.page(pageSize)
	}
	p := a.rest[:size]
	a.rest = a.rest[size:]
	return p
}

func (a *arena) allocLarge(size int) uintptr {
	if list := a.large[size]; len(list) > 0 {
		a.idle -= size
		a.large[size] = list[:len(list)-1]
		return list[len(list)-1]
	}
	return address(a.page(size))
}

func (a *arena) page(size int) []byte {
	p := a.from.take(size)
	a.pages = append(a.pages, p)
	a.taken += size
	return p
}

// release takes a block back.
func (a *arena) release(at uintptr, size int) {
	a.used -= roomFor(size)
	a.idle += roomFor(size)
	if size > classedMax {
		if a.large == nil {
			a.large = make(map[int][]uintptr)
		}
		a.large[roomFor(size)] = append(a.large[roomFor(size)], at)
		return
	}
	class, _ := classOf(size)
	binary.LittleEndian.PutUint64(block(at, 8), uint64(a.free[class]))
	a.free[class] = at
}
