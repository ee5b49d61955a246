//go:build linux && !race

package directio

import (
	"syscall"
	"unsafe"
)

// mapHugePage returns memory outside the heap, or nil. Without transparent huge pages it has ordinary ones.
func mapHugePage() (page []byte, release func()) {
	// Twice the size contains an aligned page. The rest is never touched.
	all, err := syscall.Mmap(-1, 0, 2*hugePage, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, nil
	}
	page = all[-uintptr(unsafe.Pointer(&all[0]))&(hugePage-1):][:hugePage:hugePage]
	_ = syscall.Madvise(page, syscall.MADV_HUGEPAGE)
	return page, func() { _ = syscall.Munmap(all) }
}
