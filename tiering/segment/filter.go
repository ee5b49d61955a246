package segment

import (
	"encoding/binary"
	"math/bits"
)

// The filter answers which conversations a segment has nothing of. It is lines
// of 64 bytes, as the processor's cache has them; a key sets seven bits, all of
// one line, so that a question costs one miss of the cache:
//
//	h    = mix(mix(partition + C + first 8 bytes) ^ last 8 bytes)
//	line = the upper 64 bits of h * lines
//	bit i = bits 9i to 9i+8 of mix(h + C), for i in 0 … 6
//
// mix is the finaliser of MurmurHash3, C is 0x9e3779b97f4a7c15, the bytes are
// those of the conversation, little-endian. Bit n of a line is bit n%8 of its
// byte n/8. There are 10 to 20 bits to a key.
const (
	lineSize       = 64
	probes         = 7
	bitsPerKey     = 10
	filterConstant = 0x9e3779b97f4a7c15
)

func mix(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}

func keyHash(k Key) uint64 {
	h := mix(uint64(k.Partition) + filterConstant + binary.LittleEndian.Uint64(k.Conversation[:]))
	return mix(h ^ binary.LittleEndian.Uint64(k.Conversation[8:]))
}

// filter is the bytes of a filter; a multiple of lineSize, or none at all.
type filter []byte

// newFilter has room for so many keys.
func newFilter(keys int) filter {
	return make(filter, lineSize*((keys*bitsPerKey+8*lineSize-1)/(8*lineSize)))
}

func (f filter) line(h uint64) []byte {
	n, _ := bits.Mul64(h, uint64(len(f)/lineSize))
	return f[n*lineSize:][:lineSize]
}

// add reports whether the key was not there, as far as a filter knows.
func (f filter) add(h uint64) (added bool) {
	line, g := f.line(h), mix(h+filterConstant)
	var missing byte
	for range probes {
		bit := byte(1) << (g & 7)
		at := g >> 3 & 63
		missing |= bit &^ line[at]
		line[at] |= bit
		g >>= 9
	}
	return missing != 0
}

func (f filter) has(h uint64) bool {
	if len(f) == 0 {
		return false
	}
	line, g := f.line(h), mix(h+filterConstant)
	for range probes {
		if line[g>>3&63]>>(g&7)&1 == 0 {
			return false
		}
		g >>= 9
	}
	return true
}

// keys is how many the filter was made for, at most.
func (f filter) keys() int { return 8 * len(f) / bitsPerKey }

// fold halves the filter until it fits so many keys. A line of the half is two
// neighbours of the whole, because of how a hash finds its line.
func (f filter) fold(keys int) filter {
	for n := len(f) / lineSize; n%2 == 0 && n*8*lineSize >= 2*bitsPerKey*keys && n > 1; n /= 2 {
		for i := range n / 2 {
			to, a, b := f[i*lineSize:][:lineSize], f[2*i*lineSize:][:lineSize], f[(2*i+1)*lineSize:][:lineSize]
			for j := range to {
				to[j] = a[j] | b[j]
			}
		}
		f = f[:n/2*lineSize]
	}
	return f
}

// filterBuilder makes a filter of keys that come twice at most: with a row, and
// with a run.
type filterBuilder struct {
	rows, runs []uint64 // hashes; unused once whole is made
	whole      filter   // made in advance, where it is known how many can come
	distinct   int      // keys in whole
	waiting    []uint64 // hashes that are not in whole yet
	warmed     byte     // keeps what was read ahead from being left out
}

// addTogether is how many keys go into a filter at once, so that the misses of the
// cache overlap.
const addTogether = 64

// expect is called before the first key by who knows how many can come.
func (b *filterBuilder) expect(keys int) {
	// A power of two times a few lines can be folded to what came.
	lines := (keys*bitsPerKey + 8*lineSize - 1) / (8 * lineSize)
	shift := max(0, bits.Len(uint(lines))-4)
	lines = (lines + 1<<shift - 1) >> shift << shift
	b.whole = make(filter, lines*lineSize)
	b.waiting = make([]uint64, 0, addTogether)
}

func (b *filterBuilder) row(h uint64) { b.rows = b.add(b.rows, h) }
func (b *filterBuilder) run(h uint64) { b.runs = b.add(b.runs, h) }

func (b *filterBuilder) add(list []uint64, h uint64) []uint64 {
	if b.whole == nil {
		return append(list, h)
	}
	if b.waiting = append(b.waiting, h); len(b.waiting) == addTogether {
		b.settle()
	}
	return list
}

// settle adds what waits.
func (b *filterBuilder) settle() {
	for _, h := range b.waiting {
		b.warmed += b.whole.line(h)[0]
	}
	for _, h := range b.waiting {
		if b.whole.add(h) {
			b.distinct++
		}
	}
	b.waiting = b.waiting[:0]
}

func (b *filterBuilder) finish() filter {
	if b.whole != nil {
		b.settle()
		return b.whole.fold(b.distinct)
	}
	f := newFilter(len(b.rows) + len(b.runs))
	n := 0
	for _, list := range [2][]uint64{b.rows, b.runs} {
		for _, h := range list {
			if f.add(h) {
				n++
			}
		}
	}
	if n*5/4 >= len(b.rows)+len(b.runs) {
		return f
	}
	f = newFilter(n)
	for _, list := range [2][]uint64{b.rows, b.runs} {
		for _, h := range list {
			f.add(h)
		}
	}
	return f
}
