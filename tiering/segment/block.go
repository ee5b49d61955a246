package segment

import (
	"encoding/binary"
	"math"
	"sync"

	"github.com/parleychat/parley"
)

// block is a message block, decoded: what pieces it has at once, its messages when they are first wanted. Nobody
// else changes it once others see it.
type block struct {
	file      []byte // as in the file; empty where all of it is in own
	own       []byte // columns, directory and what stands apart, of a packed block
	directory []byte
	columns   []byte
	apart     []byte
	packed    []byte // the frame of the columns, where codec is zstd
	pieces    []piece
	starts    []beginning // of all pieces, in directory
	messages  []entry

	count    int
	unpacked int  // bytes of the columns, where codec is zstd
	frugal   bool // what is not needed any more goes once it is open
	once     sync.Once
	wrong    string // with the messages
}

// piece is a part of a run: the messages from to to-1.
type piece struct {
	Run
	from, to int
	starts   int // where its beginnings are in block.starts
	begins   int // where they are in block.directory, from their number on
}

func (p *piece) end() parley.Seq { return p.First + parley.Seq(p.to-p.from) }

// entry is a message, but for its bytes.
type entry struct {
	index   uint64
	ordinal parley.Ordinal
	time    int64
	at, n   uint32 // of the body without its beginning
	start   uint32 // the beginning, counted from 1 in its piece; 0 for none
	tenant  parley.TenantID
	key     uint32
	term    uint32
	kind    uint8
	version uint8
	apart   bool
	erased  bool
}

const entrySize = 56 // bytes of an entry, about

// size is what the block takes in memory once it is open, about. It is for who has it alone.
func (b *block) size() int64 {
	bytes := cap(b.file) + cap(b.own)
	if b.packed != nil {
		bytes = b.unpacked + len(b.directory) + len(b.apart) + unpackSlack
	}
	return int64(allocated(bytes) + allocated(entrySize*b.count) + 56*cap(b.pieces) + 12*cap(b.starts) + 200)
}

// allocated is what Go takes for so many bytes: above 32 KiB, where most blocks end, whole
// pages of 8 KiB.
func allocated(bytes int) int {
	const small, page = 32 << 10, 8 << 10
	if bytes <= small {
		return bytes
	}
	return (bytes + page - 1) / page * page
}

// decodePieces reads a payload, whose bytes the block keeps until it is open, and beyond if codec is raw. It says
// what is wrong, or nothing.
func (b *block) decodePieces(payload []byte, codec byte, count uint32) (wrong string) {
	if len(payload) < payloadHeaderSize {
		return "payload too short"
	}
	directory := uint64(binary.LittleEndian.Uint32(payload))
	packed := uint64(binary.LittleEndian.Uint32(payload[4:]))
	columns := uint64(binary.LittleEndian.Uint32(payload[8:]))
	pieces := uint64(binary.LittleEndian.Uint32(payload[12:]))
	payload = payload[payloadHeaderSize:]
	if directory+packed > uint64(len(payload)) || columns > blockMax {
		return "block sections do not match the payload size"
	}
	b.directory, b.columns, b.apart = payload[:directory], payload[directory:directory+packed], payload[directory+packed:]
	b.packed, b.unpacked, b.count, b.once = nil, int(columns), int(count), sync.Once{}
	switch {
	case codec == codecRaw && packed == columns:
	case codec == codecZstd:
		b.packed = b.columns
	default:
		return "unknown codec"
	}
	if uint64(count) > columns || pieces > directory/pieceSizeMin {
		return "message or piece count exceeds the block size"
	}
	if !b.readDirectory(int(pieces), int(count)) {
		return "corrupt block directory"
	}
	return ""
}

// open reads the messages, unless that was done. It may be called from any goroutine.
func (b *block) open() (wrong string) {
	b.once.Do(func() {
		switch b.wrong = ""; {
		case b.packed != nil && !b.unpack(b.unpacked):
			b.wrong = "cannot decompress columns"
		case !b.readColumns(b.count):
			b.wrong = "corrupt columns"
		}
		if b.frugal && b.packed != nil {
			b.file, b.packed = nil, nil
		}
	})
	return b.wrong
}

// unpack moves everything into own.
func (b *block) unpack(columns int) bool {
	total := columns + len(b.directory) + len(b.apart)
	if cap(b.own) < total+unpackSlack {
		b.own = make([]byte, total+unpackSlack)
	}
	b.own = b.own[:total]
	if !unpack(b.own, b.columns, columns) {
		return false
	}
	n := copy(b.own[columns:], b.directory)
	copy(b.own[columns+n:], b.apart)
	b.columns, b.directory, b.apart = b.own[:columns], b.own[columns:columns+n], b.own[columns+n:]
	b.file = b.file[:0]
	return true
}

// cursor reads numbers; bad once there were too few bytes.
type cursor struct {
	b   []byte
	at  int
	bad bool
}

func (c *cursor) take(n int) []byte {
	if c.bad || n < 0 || n > len(c.b)-c.at {
		c.bad = true
		return nil
	}
	c.at += n
	return c.b[c.at-n : c.at]
}

func (c *cursor) uvarint() uint64 {
	if c.at < len(c.b) {
		if v := c.b[c.at]; v < 0x80 {
			c.at++
			return uint64(v)
		}
	}
	v, n := binary.Uvarint(c.b[min(c.at, len(c.b)):])
	if n <= 0 {
		c.bad = true
		return 0
	}
	c.at += n
	return v
}

func (c *cursor) varint() int64 {
	v := c.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// grow gives s n elements, of any value.
func grow[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

func (b *block) readDirectory(pieces, count int) bool {
	b.pieces, b.starts = grow(b.pieces, pieces), b.starts[:0]
	c := cursor{b: b.directory}
	from := 0
	for i := range b.pieces {
		p := &b.pieces[i]
		key := c.take(keySize)
		if key == nil {
			return false
		}
		k := parseKey(key)
		p.Run = Run{Partition: k.Partition, Conversation: k.Conversation, Previous: c.uvarint(), First: parley.Seq(c.uvarint())}
		n := c.uvarint()
		if c.bad || n == 0 || n > uint64(count-from) || uint64(p.First) > math.MaxUint64-n {
			return false
		}
		if i > 0 && b.pieces[i-1].key().Compare(k) >= 0 {
			return false
		}
		p.from, p.to = from, from+int(n)
		from = p.to
		p.starts, p.begins = len(b.starts), c.at
		if !b.readBeginnings(&c) {
			return false
		}
	}
	return from == count && c.at == len(b.directory)
}

func (b *block) readBeginnings(c *cursor) bool {
	n := c.uvarint()
	if c.bad || n > beginningsMax || n > uint64(len(c.b)-c.at) {
		return false
	}
	for range n {
		double := c.uvarint()
		size, short := int(double/2), double%2 == 1
		if c.bad || double/2 > beginningMax || short && size < 16 {
			return false
		}
		if short {
			size -= 16
		}
		if c.take(size) == nil && size > 0 {
			return false
		}
		b.starts = append(b.starts, beginning{uint32(c.at - size), uint32(c.at), short})
	}
	return true
}

// readColumns reads column after column, so that each loop is a short one.
func (b *block) readColumns(count int) bool {
	b.messages = grow(b.messages, count)
	c := cursor{b: b.columns}
	flags := c.take(count)
	if c.bad {
		return false
	}
	b.readRare(&c, flags)
	b.readStarts(&c, flags)
	b.readNumbers(&c, flags)
	return !c.bad && b.place(&c, flags)
}

// readRare reads kinds and envelopes.
func (b *block) readRare(c *cursor, flags []byte) {
	var kind, version uint8
	for i, f := range flags {
		if f&flagKind != 0 {
			if pair := c.take(2); pair != nil {
				kind, version = pair[0], pair[1]
			}
		}
		b.messages[i].kind, b.messages[i].version = kind, version
		c.bad = c.bad || f&^flagsKnown != 0
	}
	var tenant parley.TenantID
	var key, term uint32
	for i, f := range flags {
		if f&flagEnvelope != 0 {
			if e := c.take(12); e != nil {
				tenant = parley.TenantID(binary.LittleEndian.Uint32(e))
				key, term = binary.LittleEndian.Uint32(e[4:]), binary.LittleEndian.Uint32(e[8:])
			}
		}
		m := &b.messages[i]
		m.tenant, m.key, m.term = tenant, key, term
	}
}

func (b *block) readStarts(c *cursor, flags []byte) {
	for i := range b.pieces {
		p := &b.pieces[i]
		have := len(b.starts)
		if i+1 < len(b.pieces) {
			have = b.pieces[i+1].starts
		}
		have -= p.starts
		start := uint64(0)
		for j := p.from; j < p.to; j++ {
			if flags[j]&flagSame == 0 {
				start = c.uvarint()
			}
			if start > uint64(have) {
				c.bad = true
				return
			}
			b.messages[j].start = uint32(start)
		}
	}
}

func (b *block) readNumbers(c *cursor, flags []byte) {
	index := uint64(0)
	for i := range flags {
		index += uint64(c.varint())
		b.messages[i].index = index
	}
	ordinal := parley.Ordinal(0)
	for i, f := range flags {
		if f&flagNext != 0 {
			ordinal++
		} else {
			ordinal += parley.Ordinal(c.varint())
		}
		b.messages[i].ordinal = ordinal
	}
	time := int64(0)
	for i := range flags {
		time += c.varint()
		b.messages[i].time = time
	}
}

// place reads the lengths and gives each body its bytes; all must be used.
func (b *block) place(c *cursor, flags []byte) bool {
	for i := range flags {
		n := c.uvarint()
		if n > BodyMax {
			return false
		}
		b.messages[i].n = uint32(n)
	}
	in, apart := c.at, 0
	for i, f := range flags {
		m := &b.messages[i]
		m.apart, m.erased = f&flagApart != 0, f&flagErased != 0
		if m.apart {
			m.at = uint32(apart)
			apart += int(m.n)
		} else {
			m.at = uint32(in)
			in += int(m.n)
		}
		if in > len(b.columns) || apart > len(b.apart) {
			return false
		}
	}
	return !c.bad && in == len(b.columns) && apart == len(b.apart)
}

// message makes the i-th message of the block, which is one of p. scratch holds
// a body that must be put together.
func (b *block) message(m *Message, p *piece, i int, scratch []byte) []byte {
	e := &b.messages[i]
	from := b.columns
	if e.apart {
		from = b.apart
	}
	rest := from[e.at : e.at+e.n : e.at+e.n]
	m.Seq, m.Index, m.Ordinal, m.Time = p.First+parley.Seq(i-p.from), e.index, e.ordinal, e.time
	m.Kind, m.Version, m.Tenant, m.Key, m.Term = e.kind, e.version, e.tenant, e.key, e.term
	m.Repeats, m.Erased, m.Body = 0, e.erased, rest
	if e.start == 0 {
		return scratch
	}
	s := b.starts[p.starts+int(e.start)-1]
	scratch = scratch[:0]
	if s.short {
		scratch = append(scratch, p.Conversation[:]...)
	}
	scratch = append(scratch, b.directory[s.from:s.to]...)
	m.Repeats = len(scratch)
	scratch = append(scratch, rest...)
	m.Body = scratch
	return scratch
}
