//go:build linux && !race

package offheap

import (
	"fmt"
	"syscall"
)

// hugeFrom is the smallest map that gets huge pages. A small store would touch little of each.
const hugeFrom = 16 << 20

// Map is memory of the system's own, all zeros: a page is there once it is touched.
// It panics where there is none, as the Go heap does.
func Map(size int) []byte {
	b, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		panic(fmt.Sprintf("offheap: %d bytes of memory: %v", size, err))
	}
	advice := syscall.MADV_HUGEPAGE
	if size < hugeFrom {
		advice = syscall.MADV_NOHUGEPAGE
	}
	_ = syscall.Madvise(b, advice) // may be refused
	return b
}

// Unmap gives back what Map gave. Nobody may look at it any more.
func Unmap(b []byte) { _ = syscall.Munmap(b) }

// Discard releases the memory of whole pages of a map. They stay usable, and their contents are lost.
func Discard(b []byte) { _ = syscall.Madvise(b, syscall.MADV_DONTNEED) }
