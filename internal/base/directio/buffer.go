package directio

import (
	"sync"
	"unsafe"
)

// Align is what the memory, the offset and the length of a direct access are
// multiples of. It suits every sector size in use.
const Align = 4096

// Buffer is memory of at least n bytes, aligned, and of length n.
func Buffer(n int) []byte {
	size := (n + Align - 1) &^ (Align - 1)
	b := make([]byte, size+Align)
	off := int(-uintptr(unsafe.Pointer(&b[0])) & (Align - 1))
	return b[off : off+n : off+size]
}

func aligned(b []byte, off int64) bool {
	return len(b) > 0 && len(b)%Align == 0 && off%Align == 0 && uintptr(unsafe.Pointer(&b[0]))%Align == 0
}

// scratch holds aligned buffers for reads into memory that is not.
var scratch = sync.Pool{New: func() any { b := Buffer(64 << 10); return &b }}

// scratchMax is the largest buffer that is kept for reuse.
const scratchMax = 1 << 20

func getScratch(n int) *[]byte {
	p := scratch.Get().(*[]byte)
	if cap(*p) < n {
		*p = Buffer(n)
	}
	*p = (*p)[:n]
	return p
}

func putScratch(p *[]byte) {
	if cap(*p) <= scratchMax {
		scratch.Put(p)
	}
}
