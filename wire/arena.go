package wire

import (
	"encoding/binary"
	"unsafe"
)

// arena is memory for messages of one kind that a decoder uses again. The zero value is
// ready.
type arena[T any] struct {
	all  []*T
	used int
}

// arenaKept is how many messages of a kind are kept for the next payload.
const arenaKept = 1024

// next returns an empty one.
func (a *arena[T]) next() *T {
	if a.used == len(a.all) {
		a.all = append(a.all, new(T))
	}
	a.used++
	return a.all[a.used-1]
}

// release empties those in use, so that nothing keeps what they point to. Where empty is
// nil, nothing in them is used again.
func (a *arena[T]) release(empty func(*T)) {
	for _, x := range a.all[:a.used] {
		if empty != nil {
			empty(x)
		} else {
			clear(unsafe.Slice(x, 1)) // faster than assigning a large zero value
		}
	}
	a.used = 0
	if len(a.all) > arenaKept {
		a.all = nil
	}
}

// cutBody reads an item that has a small number in its first field, or nothing, and one
// body behind it: what nearly all are like. ok is false for any other.
func cutBody(item []byte) (number uint32, tag byte, body []byte, ok bool) {
	at := 0
	if len(item) > 1 && item[0] == numberTag {
		for at = 1; ; at++ {
			if at == len(item) || at > 4 {
				return 0, 0, nil, false
			}
			b := item[at]
			number |= uint32(b&0x7f) << (7 * (at - 1))
			if b < 0x80 {
				at++
				break
			}
		}
	}
	if at == len(item) {
		return 0, 0, nil, false
	}
	body, rest, err := cutItem(item[at+1:])
	return number, item[at], body, err == nil && len(rest) == 0
}

// appendBody appends an item that cutBody reads.
func appendBody[M marshaler](dst []byte, number uint32, tag byte, body M) []byte {
	size := body.SizeVT()
	var head [1 + 5 + 1 + binary.MaxVarintLen64]byte
	h := head[:0]
	if number != 0 {
		h = binary.AppendUvarint(append(h, numberTag), uint64(number))
	}
	h = binary.AppendUvarint(append(h, tag), uint64(size))
	dst = binary.AppendUvarint(dst, uint64(len(h)+size))
	return appendSized(append(dst, h...), size, body)
}

// numberTag is the byte before the number, a varint in the first field.
const numberTag = 1 << 3

// bodyTag is the byte before a body of a field below 16.
func bodyTag(field byte) byte { return field<<3 | 2 }
