//go:build !linux

package directio

// OpenCached returns nil: only on Linux does Open bypass the page cache.
func OpenCached(string) *Reader { return nil }

// TryReadAt returns false: only Linux can say what the page cache has.
func (r *Reader) TryReadAt([]byte, int64) bool { return false }

// Prefetch has an effect only on Linux.
func (r *Reader) Prefetch(_, _ int64) {}

// Evict has an effect only on Linux.
func (r *Reader) Evict(_, _ int64) {}
