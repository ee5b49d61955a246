package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/prefetch"
	"github.com/parleychat/parley/wal"
)

// head is the newest records in memory: those of one log file (or several: see growth), with what changed
// while it was open. The applier fills it; once closed, only the flusher and
// readers look at it. Its number is that of the segment it becomes.
type head struct {
	number  uint64
	file    uint64                // the newest
	buffers [headGrowthMax][]byte // of its files
	extra   uint32                // files after the first
	last    wal.LSN               // of the newest record applied

	// entries and changes stand in blocks that never move: readers look at those
	// of their own partition while the applier adds to another's.
	entries blocks[entry]
	changes blocks[change]
	sorted  blocks[linked] // the flusher's: entries in the order of the segment
	shares  []share        // by partition, modulo
	bodies  uint64         // bytes of the messages, once they are in the segment
	erased  atomic.Int64   // stamp of the oldest erasure; 0: there is none

	slotsMu sync.Mutex // for adding to slots
	slots   []slotChange

	cut     cut           // set when the head is closed
	events  []eventBlock  // likewise
	written *eventFile    // holds the events once they are flushed
	flushed chan struct{} // closed when the catalogue names what it holds

	// Of a replicated store.
	values  headValues
	weight  atomic.Int64 // of its entries; see entryWeight
	replica *ReplicaCut  // set when the head is closed
	results uint64       // their digest; likewise
	rowsSum uint32       // of the conversations' images; set by the flush
}

func newHead(number uint64, shares int, m *slabs) *head {
	h := &head{
		number: number, flushed: make(chan struct{}), shares: make([]share, shares),
		entries: blocks[entry]{memory: m}, changes: blocks[change]{memory: m}, sorted: blocks[linked]{memory: m},
	}
	for i := range h.shares {
		h.shares[i].images.memory = m
	}
	return h
}

// erases notes that something is erased, of which the disk has to lose the bytes.
func (h *head) erases(stamp int64) {
	at := h.erased.Load()
	for (at == 0 || stamp < at) && !h.erased.CompareAndSwap(at, stamp) {
		at = h.erased.Load()
	}
}

// share is what a head keeps apart for some partitions: for those of one replayer,
// so that they do not wait for each other. A head of the running engine has one.
type share struct {
	rowBytes int // of the rows that changed
	touches  touches
	plans    plans
	erasures []erasure

	rowErasures []rowErasure

	images images   // of rows that changed behind the closing
	_      [64]byte // no line of the processor's cache is in two
}

func (h *head) share(p parley.PartitionID) *share {
	if len(h.shares) == 1 { // a division costs more than to look
		return &h.shares[0]
	}
	return &h.shares[int(p)%len(h.shares)]
}

// rowBytes is the memory of the rows that changed.
func (h *head) rowBytes() (n int) {
	for i := range h.shares {
		n += h.shares[i].rowBytes
	}
	return n
}

// touchesOf calls f for the lines of a user's list.
func (h *head) touchesOf(u parley.UserID, f func(c parley.ConversationID, s stamp)) {
	for i := range h.shares {
		h.shares[i].touches.of(u, f)
	}
}

// touchOf is the line of a user and a conversation; false where there is none.
func (h *head) touchOf(pair touch) (s stamp, ok bool) {
	for i := 0; i < len(h.shares) && !ok; i++ {
		s, ok = h.shares[i].touches.at(pair)
	}
	return s, ok
}

// entry is the side array's line for a message: the log holds the bytes, apply
// gave the rest.
type entry struct {
	offset  uint32 // of the record in its buffer
	prev    uint32 // of the conversation, in entries, plus one; 0 for none
	ordinal parley.Ordinal
	change  uint32 // the conversation's, in changes
	buffer  uint32 // in buffers
}

// linked is what a flush needs of an entry.
type linked struct {
	ordinal parley.Ordinal
	offset  uint32
	buffer  uint32
}

// change is a conversation that changed while the head was open, with its
// messages in it.
type change struct {
	prefix   uint64     // of the id, for the order
	place    uintptr    // of the conversation
	first    parley.Seq // of the messages
	previous uint64     // the segment with those before
	image    uintptr    // as of the closing, where the row has changed again since; in the head's images
	size     uint32     // of image

	count uint32 // of the messages
	last  uint32 // the newest of them, in entries, plus one; 0 for none

	before   uint32 // the head in which it changed before
	beforeAt uint32 // and where

	partition uint16
	_         [2]byte
}

// A change is a line of the processor's cache.
const _ = uint(64-unsafe.Sizeof(change{})) + uint(unsafe.Sizeof(change{})-64)

// run is the sequences of the messages.
func (c *change) run() parley.SeqRange {
	return parley.SeqRange{From: c.first, To: c.first + parley.Seq(c.count) - 1}
}

// slotChange is a row of another table that changed while the head was open.
type slotChange struct {
	slot      *Slot
	partition parley.PartitionID
	removed   bool
	image     *[]byte // as of the closing, once captured; a pointer, because most wait long for that
}

// addSlot notes that a row of another table changes, and returns where.
func (h *head) addSlot(c slotChange) int {
	h.slotsMu.Lock()
	defer h.slotsMu.Unlock()
	h.slots = append(h.slots, c)
	return len(h.slots) - 1
}

// blocks is a list whose elements never move. One goroutine adds, several while it is
// shared; others read elements of which they know.
type blocks[T any] struct {
	all    [][]T
	memory *slabs
	shared bool
	_      [64]byte // whoever reads need not wait for who adds
	n      uint32
	_      [64]byte
}

// blockLen has the blocks of each list fill whole pages.
const blockLen = 8192

// prepare makes room for the blocks of so many elements; the blocks come as they
// are needed.
func (b *blocks[T]) prepare(most int) {
	if n := most/blockLen + 1; len(b.all) < n {
		b.all = slices.Grow(b.all, n-len(b.all))[:n]
	}
}

// beShared lets several goroutines add so many elements together.
func (b *blocks[T]) beShared(most int) {
	for i := int(b.n) / blockLen; i <= min((int(b.n)+most)/blockLen, len(b.all)-1); i++ {
		if b.all[i] == nil {
			b.all[i] = blockOf[T](b.memory)
		}
	}
	b.shared = true
}

// add appends an element, whose contents are anybody's.
func (b *blocks[T]) add() (*T, uint32) {
	if b.shared {
		at := atomic.AddUint32(&b.n, 1) - 1
		return b.at(at), at
	}
	at := b.n
	if b.all[at/blockLen] == nil {
		b.all[at/blockLen] = blockOf[T](b.memory)
	}
	b.n++
	return &b.all[at/blockLen][at%blockLen], at
}

// fill makes it a list of n elements, whose contents are anybody's.
func (b *blocks[T]) fill(n uint32) {
	b.prepare(int(n))
	for i := range (n + blockLen - 1) / blockLen {
		if b.all[i] == nil { // not where a flush is tried again
			b.all[i] = blockOf[T](b.memory)
		}
	}
	b.n = n
}

// release gives the blocks back. Nobody may look at an element any more.
func (b *blocks[T]) release() {
	for i, block := range b.all {
		if block != nil {
			b.memory.release(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(block))), len(block)*int(unsafe.Sizeof(block[0]))))
			b.all[i] = nil
		}
	}
}

func blockOf[T any](m *slabs) []T {
	var one T
	b := m.take(blockLen * int(unsafe.Sizeof(one)))
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), blockLen)
}

func (b *blocks[T]) at(i uint32) *T { return &b.all[i/blockLen][i%blockLen] }

// recordMin is the least that a record takes of a log file.
const recordMin = recordShortSize + 4

// begin gives a new head its file.
func (h *head) begin(g wal.Group) {
	h.file, h.buffers[0] = g.File, g.Buffer
	h.entries.prepare(headGrowthMax * len(g.Buffer) / recordMin)
	h.changes.prepare(headGrowthMax * len(g.Buffer) / recordMin)
}

func (h *head) empty() bool { return h.last == 0 }

// changed notes that a conversation changes, the first time it does.
func (h *head) changed(p *partition, c *Conversation) *change {
	if uint64(c.head) == h.number {
		return h.changes.at(c.change)
	}
	ch, at := h.changes.add()
	*ch = change{
		prefix: binary.BigEndian.Uint64(c.id[:]), place: uintptr(unsafe.Pointer(c)), partition: uint16(p.id),
		before: c.head, beforeAt: c.change,
	}
	c.head, c.change = uint32(h.number), at
	h.share(p.id).rowBytes += int(c.size) + conversationSize
	return ch
}

// link puts the record at off behind the conversation's newest, which has the
// sequence c.last.
func (h *head) link(c *Conversation, ch *change, off uint32, ordinal parley.Ordinal) {
	if ch.last == 0 {
		ch.first, ch.previous = c.last, c.newest
		c.newest = h.number
	}
	e, at := h.entries.add()
	prefetch.Line(prefetch.Address(e) + 512) // for the entries that follow
	*e = entry{offset: off, prev: ch.last, ordinal: ordinal, change: c.change, buffer: h.extra}
	ch.last = at + 1
	ch.count++
}

// capture copies the image for the flush, as it was when the head was closed, and
// returns its size. The partition is locked.
func (h *head) capture(p *partition, c *Conversation) (size int) {
	ch := h.changes.at(c.change)
	if ch.image != 0 {
		return 0
	}
	b := h.share(p.id).images.add(imageHeaderSize + int(c.size))
	c.image(b[:0])
	ch.image, ch.size = address(b), uint32(len(b))
	return len(b)
}

// capture copies a row of another table.
func (c *slotChange) capture() {
	if c.image != nil {
		return
	}
	c.image = new([]byte)
	if c.slot.row == nil {
		c.removed = true
		return
	}
	*c.image = c.slot.row.AppendTo(nil)
}

// positions appends the entries of a change's messages in a range, in the order of
// their sequences. It goes back from the newest.
func (h *head) positions(ch *change, want parley.SeqRange, dst []uint32) []uint32 {
	start := len(dst)
	seq := ch.run().To
	for at := ch.last; at != 0 && seq >= want.From; at = h.entries.at(at - 1).prev {
		if seq <= want.To {
			dst = append(dst, at-1)
		}
		seq--
	}
	slices.Reverse(dst[start:])
	return dst
}

// record is the record of an entry.
func (h *head) record(at uint32) []byte {
	e := h.entries.at(at)
	return wal.RecordAt(h.buffers[e.buffer], int(e.offset))
}

// sort puts the messages into the order of a segment. A conversation's stand in the
// order in which they were linked: the entries are gone through once, and each goes
// where the next of its conversation belongs.
func (h *head) sort(order []ordered) {
	next := make([]uint32, h.changes.n)
	for i := range next {
		next[i] = h.changes.at(uint32(i)).count
	}
	at := uint32(0)
	for _, o := range order {
		next[o.at], at = at, at+next[o.at]
	}
	h.sorted.fill(at)
	for i := range h.entries.n {
		e := h.entries.at(i)
		*h.sorted.at(next[e.change]) = linked{ordinal: e.ordinal, offset: e.offset, buffer: e.buffer}
		next[e.change]++
	}
}

// ordered is a change's place in the order of a segment.
type ordered struct {
	prefix    uint64
	at        uint32
	partition uint16
}

// inOrder is the changes in the order of a segment: by partition and id.
func (e *Engine) inOrder(h *head) []ordered {
	list := make([]ordered, h.changes.n)
	for i := range list {
		ch := h.changes.at(uint32(i))
		list[i] = ordered{ch.prefix, uint32(i), ch.partition}
	}
	slices.SortFunc(list, func(a, b ordered) int {
		switch {
		case a.partition != b.partition:
			return cmp.Compare(a.partition, b.partition)
		case a.prefix != b.prefix:
			return cmp.Compare(a.prefix, b.prefix)
		}
		x, y := e.changedIn(h, a.at), e.changedIn(h, b.at)
		return bytes.Compare(x.id[:], y.id[:])
	})
	return list
}

// changedIn is the conversation of a change. It stays in its place as long as the
// head is not flushed.
func (e *Engine) changedIn(h *head, at uint32) *Conversation {
	return placeAt(uint64(h.changes.at(at).place))
}
