package direct

import "github.com/cockroachdb/pebble/v2/vfs"

// OpenCached opens a file for small random reads through the page cache.
func OpenCached(fs vfs.FS, path string) (*Reader, error) {
	if f, size, ok := openCached(fs, path); ok {
		return &Reader{file: f, size: size}, nil
	}
	return openOrdinary(fs, path)
}

// IsDirect reports whether reads bypass the page cache.
func (r *Reader) IsDirect() bool { return r.direct }
