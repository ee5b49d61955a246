//go:build !linux || race

package directio

// mapHugePage returns nil. The race detector sees only the heap.
func mapHugePage() (page []byte, release func()) { return nil, nil }
