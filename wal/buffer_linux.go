//go:build linux && !race

package wal

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// newBuffer gives page-aligned, zeroed memory outside the heap: O_DIRECT needs
// the alignment, and the collector has nothing to scan or to copy. Large pages
// make it four times as cheap to have.
func newBuffer(size int) ([]byte, error) {
	b, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err == nil && size >= populatePiece {
		_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // where the kernel has them
	}
	return b, err
}

func freeBuffer(b []byte) {
	if len(b) > 0 {
		_ = syscall.Munmap(b)
	}
}

// populate has the pages of a part of a buffer that nobody uses yet. Where the
// kernel is older than Linux 5.14 they come as they are written.
func populate(b []byte) { _ = unix.Madvise(b, unix.MADV_POPULATE_WRITE) }

// smallPages keeps a buffer from getting huge pages.
func smallPages(b []byte) { _ = unix.Madvise(b, unix.MADV_NOHUGEPAGE) }

// discard releases the memory of whole pages of a buffer. Their contents are lost.
func discard(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }
