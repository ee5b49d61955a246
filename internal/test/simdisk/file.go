package simdisk

import (
	"io"
	"os"
	"path"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// file is an open file or directory.
type file struct {
	mount *Mount
	path  string
	inode *Inode
	at    int64
}

func (f *file) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.at)
	f.at += int64(n)
	if n > 0 {
		return n, nil
	}
	return 0, err
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	f.mount.mu.Lock()
	defer f.mount.mu.Unlock()
	if f.mount.Off {
		return 0, ErrOff
	}
	n := copy(b, f.inode.Data[min(int(at), len(f.inode.Data)):])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) Write(b []byte) (int, error) {
	n, err := f.WriteAt(b, f.at)
	f.at += int64(n)
	return n, err
}

func (f *file) WriteAt(b []byte, at int64) (int, error) {
	f.mount.mu.Lock()
	defer f.mount.mu.Unlock()
	op := Write
	if int(at)+len(b) > len(f.inode.Data) {
		op = Grow
	}
	if err := f.mount.change(op, f.path, func() { f.inode.write(b, int(at)) }); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (f *file) Sync() error {
	f.mount.mu.Lock()
	defer f.mount.mu.Unlock()
	if f.inode.catalogue {
		f.inode.Sync()
		return nil
	}
	err := f.mount.change(Sync, f.path, func() {
		f.inode.sync(func(stretch []byte) {
			if f.mount.Reached != nil {
				f.mount.Reached(f.path, stretch)
			}
		})
	})
	if err != nil && !f.mount.Off {
		f.inode.sectors.syncFailed()
	}
	return err
}

func (f *file) Stat() (vfs.FileInfo, error) {
	f.mount.mu.Lock()
	defer f.mount.mu.Unlock()
	if f.mount.Off {
		return nil, ErrOff
	}
	return fileInfo{path.Base(f.path), int64(len(f.inode.Data)), f.inode.Names != nil}, nil
}

func (f *file) SyncData() error              { return f.Sync() }
func (*file) Close() error                   { return nil }
func (*file) Preallocate(int64, int64) error { return nil }
func (*file) SyncTo(int64) (bool, error)     { return false, nil }
func (*file) Prefetch(int64, int64) error    { return nil }
func (*file) Fd() uintptr                    { return vfs.InvalidFd }

type fileInfo struct {
	name string
	size int64
	dir  bool
}

func (i fileInfo) Name() string         { return i.name }
func (i fileInfo) Size() int64          { return i.size }
func (i fileInfo) IsDir() bool          { return i.dir }
func (fileInfo) ModTime() time.Time     { return time.Time{} }
func (fileInfo) Sys() any               { return nil }
func (fileInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }

func (i fileInfo) Mode() os.FileMode {
	if i.dir {
		return os.ModeDir | 0o700
	}
	return 0o600
}
