package wal

import (
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// openDirect opens a file so that each write is on stable storage when it
// returns and passes by the page cache, whose pages would cost more CPU than
// the whole append. It reports false where the file system cannot do it.
func openDirect(name string) (vfs.File, bool) {
	f, err := os.OpenFile(name, os.O_RDWR|syscall.O_DIRECT|syscall.O_DSYNC|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, false
	}
	return probed(directFile{f})
}

// readDirect opens a file for reading past the page cache.
func readDirect(name string) (vfs.File, bool) {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECT|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, false
	}
	return probed(directFile{f})
}

// probed closes a file on a device with larger sectors, which refuses 512 bytes
// at 512.
func probed(f directFile) (vfs.File, bool) {
	buf, err := newBuffer(4096)
	if err != nil {
		_ = f.Close()
		return nil, false
	}
	defer freeBuffer(buf)
	if _, err := f.ReadAt(buf[:blockSize], blockSize); err != nil {
		_ = f.Close()
		return nil, false
	}
	return f, true
}

// createDirect makes a file that is written past the page cache, in pieces that
// are multiples of 4 KiB, and then synced.
func createDirect(name string) (vfs.File, bool) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC|syscall.O_DIRECT|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, false
	}
	return directFile{f}, true
}

// writeMode says how frames are written to the file.
func writeMode(f vfs.File) string {
	if _, ok := f.(directFile); ok {
		return "direct"
	}
	return "buffered"
}

// directFile is an *os.File whose writes of frames are synced already.
type directFile struct{ *os.File }

func (f directFile) SyncData() error              { return nil }
func (f directFile) SyncTo(int64) (bool, error)   { return true, nil }
func (f directFile) Preallocate(_, _ int64) error { return nil }
func (f directFile) Prefetch(_, _ int64) error    { return nil }
func (f directFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	if err != nil {
		return nil, err
	}
	return statInfo{info}, nil
}

type statInfo struct{ os.FileInfo }

func (statInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
