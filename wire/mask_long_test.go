package wire

import "testing"

func TestLongPayloadsAreMasked(t *testing.T) {
	key := [4]byte{0x11, 0x22, 0x44, 0x88}
	for _, size := range []int{maskLongMin - 1, maskLongMin, 3*maskLongMin + 5} {
		for offset := range len(key) {
			b := make([]byte, size)
			for i := range b {
				b[i] = byte(i) ^ key[(offset+i)%len(key)]
			}
			maskFrom(b, key, offset)
			for i := range b {
				if b[i] != byte(i) {
					t.Fatalf("byte %d of %d from offset %d is %x", i, size, offset, b[i])
				}
			}
		}
	}
}
