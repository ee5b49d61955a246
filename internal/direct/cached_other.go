//go:build !linux

package direct

import "github.com/cockroachdb/pebble/v2/vfs"

func openCached(vfs.FS, string) (file, int64, bool) { return nil, 0, false }

// TryReadAt returns false: only Linux can say what the page cache has.
func (r *Reader) TryReadAt([]byte, int64) bool { return false }

// Prefetch has an effect only on Linux.
func (r *Reader) Prefetch(_, _ int64) {}

// Evict has an effect only on Linux.
func (r *Reader) Evict(_, _ int64) {}
