package segment

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
)

// The payload of a message block:
//
//	0           4            8         12       16
//	+-----------+------------+---------+--------+-----------+---------+-------+
//	| directory | packed     | columns | pieces | directory | columns | apart |
//	| (size)    | (size)     | (size)  |        |           |         |       |
//	+-----------+------------+---------+--------+-----------+---------+-------+
//
// The columns take as many bytes as packed says, and as many as columns says
// once they are unpacked; codec 0: they are raw, 1: one zstd frame. The directory
// and what stands apart are never compressed: ids and ciphertext would only
// cost time.
//
// The directory has a piece for each run, or part of one, begun anew in each
// block. Numbers are uvarints:
//
//	0     18
//	+-----+----------+-------+-------+------------+------------+
//	| key | previous | first | count | beginnings | beginnings |
//	|     |          |       |       | (number)   |            |
//	+-----+----------+-------+-------+------------+------------+
//
// A beginning is what bodies of the piece have in common: its length, doubled,
// and its bytes. With 1 added to the doubled length it begins with the
// conversation, whose 16 bytes are left out.
//
// The columns hold the messages of all pieces in their order, one column behind
// the other:
//
//	flags       1 byte a message, see below
//	kinds       kind and version (2), where flag 2 is set
//	envelopes   tenant, key, term (4 each), where flag 4 is set
//	beginnings  uvarint: 0 none, n the n-th of the piece; where flag 16 is not set
//	indexes     varint, difference to the message before
//	ordinals    the same, where flag 8 is not set
//	times       the same
//	lengths     uvarint: of the body without its beginning
//	bodies      of the messages without flag 1, without their beginnings
//
// The bodies with flag 1 stand apart. varint is the signed one of Protocol
// Buffers (zigzag). Before the first message of a block everything is 0.
const (
	payloadHeaderSize = 16

	flagApart    = 1  // the body stands apart
	flagKind     = 2  // kind or version differ from those of the message before
	flagEnvelope = 4  // tenant, key or term do
	flagNext     = 8  // the ordinal is that of the message before, plus 1
	flagSame     = 16 // the beginning has the number of that before, in the same piece
	flagErased   = 32 // the end of the body was taken away
	flagsKnown   = 63

	// pieceSizeMin is the least that a piece takes in the directory.
	pieceSizeMin = keySize + 4

	beginningMax  = 255
	beginningsMax = 1 << 12 // in a piece; one more is stored in its message
)

// columns is a message block while it is filled.
type columns struct {
	directory []byte // closed pieces
	flags     []byte
	kinds     []byte
	envelopes []byte
	starts    []byte
	indexes   []byte
	ordinals  []byte
	times     []byte
	lengths   []byte
	bodies    []byte
	apart     []byte

	last   Message // the one before
	count  uint32
	pieces uint32

	// The open piece.
	open       bool
	run        Run // First is that of the piece
	inPiece    uint32
	beginnings []byte      // as they will stand in the directory
	entries    []beginning // where each stands in it, without its length
	slots      [64]uint8   // number of a beginning by its hash, 0 for none
	start      uint64      // the number of that of the message before
}

type beginning struct {
	from, to uint32
	short    bool // it begins with the conversation, which is left out
}

// size is that of the payload so far, not compressed; a bound from above.
func (c *columns) size() int {
	return payloadHeaderSize + len(c.directory) + pieceSizeMax + len(c.beginnings) + len(c.flags) + len(c.kinds) + len(c.envelopes) +
		len(c.starts) + len(c.indexes) + len(c.ordinals) + len(c.times) + len(c.lengths) + len(c.bodies) + len(c.apart)
}

// pieceSizeMax is the most that a piece takes in the directory, without its
// beginnings.
const pieceSizeMax = keySize + 4*binary.MaxVarintLen64

// begin opens a piece.
func (c *columns) begin(r Run) {
	c.run, c.open = r, true
	c.inPiece, c.start = 0, 0
	c.beginnings, c.entries = c.beginnings[:0], c.entries[:0]
	clear(c.slots[:])
}

// end closes the open piece and leaves run.First at the sequence that comes next.
func (c *columns) end() {
	if !c.open {
		return
	}
	b := appendPiece(c.directory, &c.run, int(c.inPiece))
	b = binary.AppendUvarint(b, uint64(len(c.entries)))
	c.directory = append(b, c.beginnings...)
	c.run.First += parley.Seq(c.inPiece)
	c.pieces++
	c.open = false
}

// appendPiece appends a piece up to its beginnings.
func appendPiece(b []byte, r *Run, count int) []byte {
	b = appendKey(b, r.key())
	b = binary.AppendUvarint(b, r.Previous)
	b = binary.AppendUvarint(b, uint64(r.First))
	return binary.AppendUvarint(b, uint64(count))
}

// add appends a message to the open piece. apart is where its body goes.
func (c *columns) add(m *Message, apart bool) {
	start, rest := c.beginning(m)
	flags := byte(0)
	if apart {
		flags = flagApart
		c.apart = append(c.apart, rest...)
	} else {
		c.bodies = append(c.bodies, rest...)
	}
	if m.Erased {
		flags |= flagErased
	}
	if m.Kind != c.last.Kind || m.Version != c.last.Version {
		flags |= flagKind
		c.kinds = append(c.kinds, m.Kind, m.Version)
	}
	if m.Tenant != c.last.Tenant || m.Key != c.last.Key || m.Term != c.last.Term {
		flags |= flagEnvelope
		c.envelopes = appendEnvelope(c.envelopes, m)
	}
	if m.Ordinal == c.last.Ordinal+1 {
		flags |= flagNext
	} else {
		c.ordinals = binary.AppendVarint(c.ordinals, int64(m.Ordinal-c.last.Ordinal))
	}
	if start == c.start && c.inPiece > 0 {
		flags |= flagSame
	} else {
		c.starts = binary.AppendUvarint(c.starts, start)
	}
	c.flags = append(c.flags, flags)
	c.indexes = binary.AppendVarint(c.indexes, int64(m.Index-c.last.Index))
	c.times = binary.AppendVarint(c.times, m.Time-c.last.Time)
	c.lengths = binary.AppendUvarint(c.lengths, uint64(len(rest)))
	c.start = start
	l := &c.last
	l.Index, l.Ordinal, l.Time, l.Kind, l.Version = m.Index, m.Ordinal, m.Time, m.Kind, m.Version
	l.Tenant, l.Key, l.Term = m.Tenant, m.Key, m.Term
	c.inPiece++
	c.count++
}

func appendEnvelope(b []byte, m *Message) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(m.Tenant))
	b = binary.LittleEndian.AppendUint32(b, m.Key)
	return binary.LittleEndian.AppendUint32(b, m.Term)
}

// beginning is the number of a message's beginning, which may be new, and what
// its body has besides.
func (c *columns) beginning(m *Message) (number uint64, rest []byte) {
	n := min(m.Repeats, len(m.Body), beginningMax)
	if n <= 0 {
		return 0, m.Body
	}
	begins, rest := m.Body[:n], m.Body[n:]
	short := n >= 16 && bytes.Equal(begins[:16], c.run.Conversation[:])
	if short {
		begins = begins[16:]
	}
	slot := &c.slots[slotOf(begins)]
	if i := int(*slot); i > 0 && c.entries[i-1].short == short && bytes.Equal(c.beginnings[c.entries[i-1].from:c.entries[i-1].to], begins) {
		return uint64(i), rest
	}
	// Another in its slot is as good as new: once more in the directory is all it
	// costs.
	if len(c.entries) == beginningsMax {
		return 0, m.Body
	}
	double := uint64(2 * n)
	if short {
		double++
	}
	c.beginnings = binary.AppendUvarint(c.beginnings, double)
	from := uint32(len(c.beginnings))
	c.beginnings = append(c.beginnings, begins...)
	c.entries = append(c.entries, beginning{from, uint32(len(c.beginnings)), short})
	if len(c.entries) <= 255 {
		*slot = uint8(len(c.entries))
	}
	return uint64(len(c.entries)), rest
}

// slotOf tells beginnings apart by their last bytes, of which ids differ.
func slotOf(b []byte) int {
	var h uint64
	if n := len(b); n >= 8 {
		h = binary.LittleEndian.Uint64(b[n-8:])
	} else {
		for _, v := range b {
			h = h<<8 | uint64(v)
		}
	}
	return int(h * filterConstant >> 58)
}

// appendColumns appends the columns as one.
func (c *columns) appendColumns(b []byte) []byte {
	for _, col := range [...][]byte{c.flags, c.kinds, c.envelopes, c.starts, c.indexes, c.ordinals, c.times, c.lengths, c.bodies} {
		b = append(b, col...)
	}
	return b
}

// reset empties the block. An open piece must have been ended.
func (c *columns) reset() {
	for _, col := range [...]*[]byte{
		&c.directory, &c.flags, &c.kinds, &c.envelopes, &c.starts, &c.indexes, &c.ordinals, &c.times, &c.lengths, &c.bodies, &c.apart,
	} {
		*col = (*col)[:0]
	}
	c.last = Message{}
	c.count, c.pieces = 0, 0
}

// grow makes room once, so that the first block allocates no more than later
// ones.
func (c *columns) grow() {
	c.bodies = slices.Grow(c.bodies, blockTarget)
	c.directory = slices.Grow(c.directory, blockTarget/4)
	for _, col := range [...]*[]byte{&c.flags, &c.indexes, &c.times, &c.lengths} {
		*col = slices.Grow(*col, 1024)
	}
}
