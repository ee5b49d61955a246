package events

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// A packed cursor is a composite in 2 to 7 characters for each shard; docs/internals/format/events.md has its
// layout. Neighbouring shards have the same incarnation and similar positions, so it stores differences.
const packedPrefix = "p."

// packAbove is the length of a composite's text above which it is packed.
const packAbove = 256

// format returns a composite as the feed shows it.
func (h *Hub) format(c composite) string {
	partitions := h.peers.Map().Partitions()
	if text := c.text(partitions); len(text) <= packAbove {
		return text
	}
	return c.pack(partitions)
}

// packedEntry is a cursor as a base, which is its version and incarnation, and a position. Any other
// cursor, such as Oldest, is a base by itself.
type packedEntry struct {
	from     parley.PartitionID
	base     string
	position uint64
}

const plainBaseSize = cursorSize - 8

func isPlainBase(base string) bool { return len(base) == plainBaseSize && base[0] == cursorVersion }

func (c composite) entries(partitions int) (list []packedEntry) {
	last := ""
	for _, p := range slices.Sorted(maps.Keys(c)) {
		if int(p) >= partitions || c[p] == last {
			continue
		}
		last = c[p]
		e := packedEntry{from: p, base: last}
		if b, err := base64.RawURLEncoding.DecodeString(last); err == nil && len(b) == cursorSize && b[0] == cursorVersion {
			e.base, e.position = string(b[:plainBaseSize]), binary.BigEndian.Uint64(b[plainBaseSize:])
		}
		list = append(list, e)
	}
	return list
}

func (c composite) pack(partitions int) string {
	list := c.entries(partitions)
	var differences []uint64
	var position uint64
	for _, e := range list {
		if isPlainBase(e.base) {
			differences, position = append(differences, zigzag(e.position-position)), e.position
		}
	}
	order := bestOrder(differences)
	var w bitWriter
	w.number(uint64(len(list)), 0)
	w.number(uint64(order), 0)
	var bases []string
	var from, width uint64
	for _, e := range list {
		w.number(zigzag(uint64(e.from)-from-width), 0)
		from, width = uint64(e.from), uint64(e.from)-from
		i := slices.Index(bases, e.base)
		if i >= 0 {
			w.number(uint64(i), 0)
		} else {
			w.number(uint64(len(bases)), 0)
			w.number(uint64(len(e.base)), 0)
			for _, b := range []byte(e.base) {
				w.bits(uint64(b), 8)
			}
			bases = append(bases, e.base)
		}
		if isPlainBase(e.base) {
			w.number(differences[0], order)
			differences = differences[1:]
		}
	}
	return packedPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(w.b, crc32.ChecksumIEEE(w.b)))
}

func unpack(text string, partitions int) (composite, error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, packedPrefix))
	if err != nil || len(b) < 4 || binary.BigEndian.Uint32(b[len(b)-4:]) != crc32.ChecksumIEEE(b[:len(b)-4]) {
		return nil, errCursor
	}
	r, c := bitReader{b: b[:len(b)-4]}, composite{}
	count, order := r.number(0), int(min(r.number(0), 64))
	var bases []string
	var from, width, position uint64
	for range min(count, uint64(partitions)+1) {
		width += unzigzag(r.number(0))
		i := r.number(0)
		if i == uint64(len(bases)) {
			var base []byte
			for n := r.number(0); n > 0 && !r.short; n-- {
				base = append(base, byte(r.bits(8)))
			}
			bases = append(bases, string(base))
		}
		from += width
		if r.short || i >= uint64(len(bases)) || bases[i] == "" || (width == 0) != (len(c) == 0) || max(width, from) >= uint64(partitions) {
			return nil, errCursor
		}
		cursor := bases[i]
		if isPlainBase(cursor) {
			position += unzigzag(r.number(order))
			cursor = base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64([]byte(cursor), position))
		}
		c[parley.PartitionID(from)] = cursor
	}
	if r.short || count == 0 {
		return nil, errCursor
	}
	return c, nil
}

// zigzag maps differences that are near zero, of either sign, to small numbers.
func zigzag(d uint64) uint64   { return d<<1 ^ -(d >> 63) }
func unzigzag(z uint64) uint64 { return z>>1 ^ -(z & 1) }

// bestOrder returns the order in which bitWriter.number takes the fewest bits for some numbers.
func bestOrder(numbers []uint64) (best int) {
	least := 0
	for order := range 64 {
		total := 0
		for _, n := range numbers {
			total += order + max(2*bits.Len64(n>>order), 1)
		}
		if order == 0 || total < least {
			best, least = order, total
		}
	}
	return best
}

type bitWriter struct {
	b []byte
	n int // bits
}

// bits writes the lowest n bits of v, the highest first.
func (w *bitWriter) bits(v uint64, n int) {
	for ; n > 0; n, w.n = n-1, w.n+1 {
		if w.n%8 == 0 {
			w.b = append(w.b, 0)
		}
		w.b[w.n/8] |= byte(v>>(n-1)&1) << (7 - w.n%8)
	}
}

// number writes an Elias gamma code: a 0 for each bit of v>>order, a 1, the bits of v>>order
// below its highest, and the lowest order bits of v.
func (w *bitWriter) number(v uint64, order int) {
	n := bits.Len64(v >> order)
	w.bits(0, n)
	w.bits(1, 1)
	w.bits(v, max(n-1, 0)+order)
}

type bitReader struct {
	b     []byte
	n     int
	short bool // a read has passed the end
}

func (r *bitReader) bits(n int) (v uint64) {
	for ; n > 0; n, r.n = n-1, r.n+1 {
		r.short = r.n/8 >= len(r.b)
		if r.short {
			return 0
		}
		v = v<<1 | uint64(r.b[r.n/8]>>(7-r.n%8)&1)
	}
	return v
}

func (r *bitReader) number(order int) uint64 {
	n := 0
	for r.bits(1) == 0 && !r.short {
		n++
	}
	if n == 0 {
		return r.bits(order)
	}
	return 1<<(n-1+order) | r.bits(n-1+order)
}
