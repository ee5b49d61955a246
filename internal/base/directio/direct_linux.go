package directio

import (
	"errors"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// openDirect reports false where the file system cannot do it, and where the
// ordinary way is to say what is wrong.
func openDirect(fs vfs.FS, path string) (file, int64, bool) {
	if fs != vfs.Default {
		return nil, 0, false
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECT|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, 0, false
	}
	info, err := f.Stat()
	if err != nil || !reads(f, info.Size()) {
		_ = f.Close()
		return nil, 0, false
	}
	return f, info.Size(), true
}

// reads tries a read: some file systems take the flag and refuse the access.
func reads(f *os.File, size int64) bool {
	if size == 0 {
		return true
	}
	p := getScratch(Align)
	defer putScratch(p)
	n, _ := f.ReadAt(*p, 0)
	return int64(n) == min(size, Align)
}

func createDirect(fs vfs.FS, path string) (output, bool) {
	if fs != vfs.Default {
		return nil, false
	}
	// Another inode than that of a file which stands there, as vfs has it.
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, false
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_DIRECT|syscall.O_CLOEXEC, 0o666)
	if err != nil {
		return nil, false
	}
	if !writes(f) {
		_ = f.Close()
		return nil, false
	}
	return directFile{f}, true
}

// writes tries a write of one sector, and leaves the file as it was.
func writes(f *os.File) bool {
	p := getScratch(Align)
	defer putScratch(p)
	clear(*p)
	if _, err := f.WriteAt(*p, 0); err != nil {
		return false
	}
	return f.Truncate(0) == nil
}

// directFile is an *os.File with room ahead.
type directFile struct{ *os.File }

const keepSize = 1 // FALLOC_FL_KEEP_SIZE

func (f directFile) Preallocate(off, n int64) error {
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var allocate error
	err = c.Control(func(fd uintptr) { allocate = syscall.Fallocate(int(fd), keepSize, off, n) })
	return errors.Join(err, allocate)
}

// truncate also gives back the room that was not used.
func truncate(f output, size int64) error { return f.(directFile).Truncate(size) }
