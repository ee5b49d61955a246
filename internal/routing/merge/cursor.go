package merge

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// progress is how far the current listing has come in one shard. A listing is the pages up to
// and including the first one without More.
type progress uint8

const (
	pending  progress = iota // not asked yet
	underway                 // its last page had More
	finished                 // it finished on an earlier page, and may have changed since
	silent                   // it was unavailable
	current                  // it finished during this request; encoded as finished
)

// part is the position of a sync in one shard.
type part struct {
	shard.Range
	cursor   []byte // the shard's own
	then     []byte // the cursor to continue from after a restart's full listing
	progress progress
	whole    bool   // this listing has named all of its conversations
	resumed  bool   // cursor may continue pages that an earlier listing returned
	sum      uint32 // of the states returned since it was last pending
}

// position is a decoded sync cursor.
type position struct {
	parts []part
	// owed says that a shard has listed everything, which omits the conversations that the user
	// has left. Only an authoritative listing removes those from the device.
	owed    bool
	partial bool // a shard was silent in this listing
}

// A merged cursor is the marker, a byte of flags, and the parts in order. A part is its number of
// partitions (uvarint), a byte of flags, the sum (4 bytes, if it is not 0), and one or two
// cursors, each as a change to the previous one: the lengths of the common prefix, the common suffix and the
// bytes between them (1 byte each), and those bytes. Equal neighbors are one part.
// A borrowed cursor's first byte is stored as a flag, so that the rest lines up with its neighbors.
const (
	marker         = 0x80 // no shard's cursor begins with it
	shardCursorMax = 255

	flagOwed    = 1
	flagPartial = 2

	progressMask = 3
	flagWhole    = 4
	flagResumed  = 8
	flagSum      = 16
	flagThen     = 32
	flagBorrowed = 64
)

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

func (p *part) flags() byte {
	progress := p.progress
	if progress == current {
		progress = finished
	}
	return byte(progress) | flag(p.whole, flagWhole) | flag(p.resumed, flagResumed) |
		flag(p.sum != 0, flagSum) | flag(len(p.then) > 0, flagThen)
}

func (p *part) equal(o *part) bool {
	return p.flags() == o.flags() && p.sum == o.sum && bytes.Equal(p.cursor, o.cursor) && bytes.Equal(p.then, o.then)
}

// delta is the last cursor that was encoded or decoded, and was not empty.
type delta []byte

func (d *delta) encode(b, c []byte) []byte {
	last, prefix, suffix := *d, 0, 0
	for prefix < min(len(c), len(last)) && c[prefix] == last[prefix] {
		prefix++
	}
	for prefix+suffix < min(len(c), len(last)) && c[len(c)-1-suffix] == last[len(last)-1-suffix] {
		suffix++
	}
	if len(c) > 0 {
		*d = c
	}
	return append(append(b, byte(prefix), byte(suffix), byte(len(c)-prefix-suffix)), c[prefix:len(c)-suffix]...)
}

func (d *delta) decode(b []byte) (c, rest []byte, ok bool) {
	if len(b) < 3 {
		return nil, nil, false
	}
	last, prefix, suffix, between := []byte(*d), int(b[0]), int(b[1]), int(b[2])
	b = b[3:]
	if prefix+suffix > len(last) || between > len(b) || prefix+suffix+between > shardCursorMax {
		return nil, nil, false
	}
	c = slices.Concat(last[:prefix], b[:between], last[len(last)-suffix:])
	if len(c) > 0 {
		*d = c
	}
	return c, b[between:], true
}

func (p *position) encode() []byte {
	b := []byte{marker, flag(p.owed, flagOwed) | flag(p.partial, flagPartial)}
	var last delta
	for parts := p.parts; len(parts) > 0; {
		v, n := &parts[0], 1
		for n < len(parts) && parts[n].equal(v) {
			n++
		}
		cursor, borrowed := bytes.CutPrefix(v.cursor, []byte{shard.BorrowedCursor})
		b = append(binary.AppendUvarint(b, uint64(parts[n-1].To-v.From)), v.flags()|flag(borrowed, flagBorrowed))
		if v.sum != 0 {
			b = binary.LittleEndian.AppendUint32(b, v.sum)
		}
		b = last.encode(b, cursor)
		if len(v.then) > 0 {
			b = last.encode(b, v.then)
		}
		parts = parts[n:]
	}
	return b
}

// decode reads a cursor, and returns a position with one part for each shard of a map.
func decode(cursor []byte, m shard.Map) (p position, err error) {
	parts := []part{{Range: shard.Range{To: m[len(m)-1].To}, cursor: cursor}}
	ok := len(cursor) <= shardCursorMax
	if len(cursor) > 0 && cursor[0] == marker {
		ok = len(cursor) > 2 && cursor[1] <= flagOwed|flagPartial
		if ok {
			p.owed, p.partial = cursor[1]&flagOwed != 0, cursor[1]&flagPartial != 0
			parts, ok = decodeParts(cursor[2:], m.Partitions())
		}
	}
	if !ok {
		return p, badCursor(cursor)
	}
	began := slices.ContainsFunc(parts, func(v part) bool { return v.progress != pending })
	for _, r := range m {
		for parts[0].To <= r.From {
			parts = parts[1:]
		}
		v := parts[0]
		if v.To < r.To { // the cursor is from a newer map, or from another cluster
			v, p.partial = part{}, p.partial || began
		}
		v.Range = r
		p.parts = append(p.parts, v)
	}
	return p, nil
}

func decodeParts(b []byte, partitions int) (parts []part, ok bool) {
	var last delta
	from := 0
	for len(b) > 0 {
		count, n := binary.Uvarint(b)
		if n <= 0 || count == 0 || count > uint64(partitions-from) || len(b) == n || b[n] >= 2*flagBorrowed {
			return nil, false
		}
		flags, to := b[n], from+int(count)
		v := part{
			Range:    shard.Range{From: parley.PartitionID(from), To: parley.PartitionID(to)},
			progress: progress(flags & progressMask), whole: flags&flagWhole != 0, resumed: flags&flagResumed != 0,
		}
		b = b[n+1:]
		if flags&flagSum != 0 {
			if len(b) < 4 {
				return nil, false
			}
			v.sum, b = binary.LittleEndian.Uint32(b), b[4:]
		}
		v.cursor, b, ok = last.decode(b)
		if ok && flags&flagThen != 0 {
			v.then, b, ok = last.decode(b)
		}
		if !ok {
			return nil, false
		}
		if flags&flagBorrowed != 0 {
			v.cursor = append([]byte{shard.BorrowedCursor}, v.cursor...)
		}
		parts, from = append(parts, v), to
	}
	return parts, from == partitions
}
