//go:build !linux || race

package offheap

// Map is from the heap: the race detector sees no other memory.
func Map(size int) []byte { return make([]byte, size) }

// Unmap leaves it to the collector.
func Unmap([]byte) {}

// Discard does nothing.
func Discard([]byte) {}
