package engine

import (
	"encoding/binary"
	"sync/atomic"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Conversation is the place of a conversation's row in memory. It is valid while
// its partition is locked: inside Apply, View, Look and Prepare.
//
// It stands outside the Go heap and holds no pointer that the collector knows.
type Conversation struct {
	id     parley.ConversationID
	last   parley.Seq
	newest uint64 // the head, or the segment of the same number, with its newest messages; 0 for none
	row    uintptr
	size   uint32 // of the row

	change uint32 // where, in the changes of head changed
	head   uint32 // in which the row changed last; 0: in none since it was loaded

	number uint32 // its place in conversations
	pins   uint32 // commands on their way, and readers, that need it
	state  conversationState
	used   bool // since the eviction looked last
	_      [2]byte
}

type conversationState uint8

const (
	unused  conversationState = iota
	loading                   // its row is being looked for on the disk
	absent                    // there is none, as far as is known; somebody may make it
	present
	broken // its row could not be read; the next who needs it tries again
)

// conversationSize is that of a line of the processor's cache, so that a place
// costs one miss.
const conversationSize = int(unsafe.Sizeof(Conversation{}))

const _ = uint(64-conversationSize) + uint(conversationSize-64)

// Row is the row's bytes. They must neither be changed nor kept: Tx.Alter
// changes them.
func (c *Conversation) Row() []byte { return block(c.row, int(c.size)) }

// ID is the conversation's.
func (c *Conversation) ID() parley.ConversationID { return c.id }

// Last is the conversation's last sequence.
func (c *Conversation) Last() parley.Seq { return c.last }

// An image is a row as a segment holds it:
//
//	0      8        16
//	+------+--------+-----+
//	| last | newest | row |
//	+------+--------+-----+
//
// newest is the segment with the conversation's newest messages, which may have
// been merged into another since; 0 for none.
const imageHeaderSize = 16

// image appends the conversation's.
func (c *Conversation) image(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.last))
	dst = binary.LittleEndian.AppendUint64(dst, c.newest)
	return append(dst, c.Row()...)
}

// conversations are those of one partition that are in memory, by their ids: an
// open-addressing table that leads to places in pages. The partition is locked.
type conversations struct {
	memory *memory                  // of places and tables
	arena  arena                    // of rows
	table  []uint64                 // address of a place (48 bits), and 16 bits of its hash above; 0 is empty
	shown  atomic.Pointer[[]uint64] // the table, for prefetching
	pages  [][]Conversation
	freed  []uint32 // numbers to be used again
	top    uint32   // the numbers below were given once
	count  int
	hand   uint32 // of the eviction's clock

	vain   int    // places at which the eviction has looked since it found something
	vainAt uint32 // and the oldest head that was not flushed then
}

const (
	conversationsPerPage = pageSize / conversationSize
	addressMask          = 1<<48 - 1
	tableMin             = 16
)

func (t *conversations) init(m *memory, rows *slabs) {
	t.memory, t.arena.from = m, rows
	t.table = noTable
	t.shown.Store(&noTable)
}

// noTable is shared by all empty partitions, which most of a shard's are. add replaces it before it writes.
var noTable = make([]uint64, 1)

func (t *conversations) setTable(table []uint64) {
	t.table = table
	t.shown.Store(&table)
}

// hashOf mixes the bytes of an id. Ids are made by the server; those of direct
// conversations follow from their users, by SHA-256.
func hashOf(id *parley.ConversationID) uint64 {
	const prime = 0x9e3779b97f4a7c15
	h := binary.LittleEndian.Uint64(id[:]) * prime
	h = (h ^ h>>29 ^ binary.LittleEndian.Uint64(id[8:])) * prime
	return h ^ h>>32
}

func (t *conversations) at(number uint32) *Conversation {
	return &t.pages[number/uint32(conversationsPerPage)][number%uint32(conversationsPerPage)]
}

// placeAt is the place at an address.
func placeAt(at uint64) *Conversation { return (*Conversation)(pointerTo(uintptr(at))) }

// find is the place of a conversation, in whatever state, or nil.
func (t *conversations) find(id *parley.ConversationID) *Conversation {
	h := hashOf(id)
	mask := uint64(len(t.table) - 1)
	for i := h & mask; ; i = (i + 1) & mask {
		e := t.table[i]
		if e == 0 {
			return nil
		}
		if e>>48 == h>>48 {
			if c := placeAt(e & addressMask); c.id == *id {
				return c
			}
		}
	}
}

// add makes a place. There must be none of this id.
func (t *conversations) add(id *parley.ConversationID, s conversationState) *Conversation {
	if (t.count+1)*4 > len(t.table)*3 {
		t.grow()
	}
	number := t.top
	if n := len(t.freed); n > 0 {
		number, t.freed = t.freed[n-1], t.freed[:n-1]
	} else {
		t.top++
		if int(number)/conversationsPerPage == len(t.pages) {
			page := t.memory.pages(1)
			t.pages = append(t.pages, unsafe.Slice((*Conversation)(unsafe.Pointer(unsafe.SliceData(page))), conversationsPerPage))
		}
	}
	c := t.at(number)
	*c = Conversation{id: *id, number: number, state: s, used: true}
	t.put(hashOf(id), c)
	t.count++
	return c
}

func (t *conversations) put(h uint64, c *Conversation) {
	mask := uint64(len(t.table) - 1)
	i := h & mask
	for t.table[i] != 0 {
		i = (i + 1) & mask
	}
	t.table[i] = h>>48<<48 | uint64(uintptr(unsafe.Pointer(c)))
}

// grow doubles the table. The former one is not used again: a prefetch may be looking
// at it, and must see places there.
func (t *conversations) grow() {
	old := t.table
	t.setTable(t.newTable(max(2*len(old), tableMin)))
	for _, e := range old {
		if e != 0 {
			c := placeAt(e & addressMask)
			t.put(hashOf(&c.id), c)
		}
	}
}

// newTable is from the pages once it fills one.
func (t *conversations) newTable(n int) []uint64 {
	if 8*n < pageSize {
		return make([]uint64, n)
	}
	page := t.memory.pages(8 * n / pageSize)
	return unsafe.Slice((*uint64)(unsafe.Pointer(unsafe.SliceData(page))), n)
}

// remove takes a place away, with its row. Those behind it in the table move up,
// so that a search still ends at the first empty place.
func (t *conversations) remove(c *Conversation) {
	mask := uint64(len(t.table) - 1)
	i := hashOf(&c.id) & mask
	for t.table[i]&addressMask != uint64(uintptr(unsafe.Pointer(c))) {
		if t.table[i] == 0 {
			invariant.Violated("conversation %v is not in its partition's table", c.id)
		}
		i = (i + 1) & mask
	}
	for j := (i + 1) & mask; t.table[j] != 0; j = (j + 1) & mask {
		home := hashOf(&placeAt(t.table[j]&addressMask).id) & mask
		if (j-home)&mask >= (j-i)&mask {
			t.table[i] = t.table[j]
			i = j
		}
	}
	t.table[i] = 0
	t.setRow(c, 0)
	c.state = unused
	t.freed = append(t.freed, c.number)
	t.count--
}

// setRow gives the row n bytes: those there were, as far as they fit, then zeros.
func (t *conversations) setRow(c *Conversation, n int) []byte {
	old := c.Row()
	if c.size > 0 && n > 0 && roomFor(n) == roomFor(int(c.size)) {
		c.size = uint32(n)
		b := c.Row()
		if n > len(old) {
			clear(b[len(old):])
		}
		return b
	}
	before := c.row
	c.row, c.size = 0, uint32(n)
	if n > 0 {
		c.row = t.arena.alloc(n)
		b := c.Row()
		clear(b[copy(b, old):])
	}
	if len(old) > 0 {
		t.arena.release(before, len(old))
	}
	return c.Row()
}

// compact moves all rows to pages of their own, if those that there are have become
// sparse.
func (t *conversations) compact() {
	if !t.arena.sparse() {
		return
	}
	old := t.arena
	t.arena = arena{from: old.from}
	for number := range t.top {
		if c := t.at(number); c.size > 0 {
			row := c.Row()
			c.row = t.arena.alloc(len(row))
			copy(c.Row(), row)
		}
	}
	old.give()
}

// bytes is the memory that the partition's rows take, without what is free between
// them.
func (t *conversations) bytes() int { return t.arena.used + t.count*(conversationSize+16) }

const evictLook = 512

// evict drops rows that are on the disk as they are here, those unused for
// longest first, until so many bytes are free: the CLOCK of Corbató (1968). Rows
// that a head has yet to flush stay, and pinned ones. It looks at no more than
// evictLook places, for its partition is locked; and once it has gone round in vain,
// at none before a flush or a load brings something. It returns how many rows went.
func (t *conversations) evict(need int, oldest uint32) (rows int) {
	freed := 0
	if t.vainAt != oldest {
		t.vain, t.vainAt = 0, oldest
	}
	for steps := evictLook; steps > 0 && freed < need && t.vain < 2*int(t.top); steps-- {
		t.vain++
		if t.hand++; t.hand >= t.top {
			t.hand = 0
		}
		c := t.at(t.hand)
		switch {
		case c.state != present || c.pins > 0 || c.head >= oldest && !mutant.On(mutant.DirtyEvicted):
		case c.used:
			c.used = false
		default:
			freed += roomFor(int(c.size)) + conversationSize
			rows++
			t.vain = 0
			t.remove(c)
		}
	}
	return rows
}
