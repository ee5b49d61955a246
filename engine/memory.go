package engine

import (
	"sync"
	"unsafe"

	"github.com/parleychat/parley/internal/base/offheap"
)

// memory hands out pages for the rows of conversations. They stand outside the
// Go heap, so that a million rows cost the collector nothing, and they never
// move. A page is given back with all others at release only; partitions use the
// blocks in their pages again.
type memory struct {
	mu   sync.Mutex // guards below
	maps [][]byte
	rest []byte // of the newest map
}

const (
	pageSize = 64 << 10
	mapFirst = 1 << 20 // the first map; each further one is as large as all before, within mapMost
	mapMost  = 64 << 20
)

// pages returns n adjacent pages of zeros.
func (m *memory) pages(n int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	need := n * pageSize
	if len(m.rest) < need {
		size := mapFirst
		for _, b := range m.maps {
			size += len(b)
		}
		b := offheap.Map(max(min(size, mapMost), need))
		m.maps = append(m.maps, b)
		m.rest = b
	}
	p := m.rest[:need:need]
	m.rest = m.rest[need:]
	return p
}

// release gives everything back. Nobody may look at a row any more.
func (m *memory) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.maps {
		offheap.Unmap(b)
	}
	m.maps, m.rest = nil, nil
}

// address is where a block of pages begins. Pages do not move, and memory.maps
// keeps them: the number stays good until release.
func address(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }

// block is the bytes at an address that a page had. Inlined, it has Go 1.26.0 fail
// to compile a copy out of it ("one of arguments is not a pointer").
//
//go:noinline
func block(at uintptr, size int) []byte {
	return unsafe.Slice((*byte)(pointerTo(at)), size)
}

// pointerTo is an address as a pointer.
func pointerTo(at uintptr) unsafe.Pointer { return *(*unsafe.Pointer)(unsafe.Pointer(&at)) }

// slabs are blocks of the lists of heads, to be used again by the heads that
// follow. Like rows they stand outside the Go heap, and hold no pointer.
type slabs struct {
	memory *memory

	mu   sync.Mutex       // guards below
	free map[int][][]byte // by their size
	bare map[int][][]byte // likewise, of those whose memory the system has again
}

// take returns a block. What stands in it is anybody's.
func (s *slabs) take(size int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if list := s.free[size]; len(list) > 0 {
		s.free[size] = list[:len(list)-1]
		return list[len(list)-1]
	}
	if list := s.bare[size]; len(list) > 0 {
		s.bare[size] = list[:len(list)-1]
		return list[len(list)-1]
	}
	return s.memory.pages((size + pageSize - 1) / pageSize)[:size]
}

func (s *slabs) release(b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free == nil {
		s.free = make(map[int][][]byte)
	}
	s.free[len(b)] = append(s.free[len(b)], b)
}

// discard returns the memory of the free blocks to the system.
func (s *slabs) discard() {
	s.mu.Lock()
	free := s.free
	s.free = nil
	s.mu.Unlock()
	for _, list := range free {
		for _, b := range list {
			s.releaseBare(b)
		}
	}
}

// releaseBare is release for a block whose memory returns to the system at once.
func (s *slabs) releaseBare(b []byte) {
	offheap.Discard(b)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bare == nil {
		s.bare = make(map[int][][]byte)
	}
	s.bare[len(b)] = append(s.bare[len(b)], b)
}

// images are copies of rows, one behind the other, so that to write many walks
// through memory once. They are given back together.
type images struct {
	memory *slabs
	blocks [][]byte
	rest   []byte // of the newest block
	used   int    // bytes of the images
}

// add returns room for an image. What stands in it is anybody's.
func (s *images) add(size int) []byte {
	if len(s.rest) < size {
		s.rest = s.memory.take((size + pageSize - 1) / pageSize * pageSize)
		s.blocks = append(s.blocks, s.rest)
	}
	b := s.rest[:size:size]
	s.rest = s.rest[size:]
	s.used += size
	return b
}

// release gives the blocks back. Nobody may look at an image any more.
func (s *images) release() {
	for _, b := range s.blocks {
		s.memory.release(b)
	}
	s.blocks, s.rest, s.used = nil, nil, 0
}
