package directio

import (
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// descriptorShare limits the readers of OpenCached to one in this many of the process's file descriptors.
const descriptorShare = 16

var cachedFiles atomic.Int64

// OpenCached opens a file a second time, for small random reads through the page cache. It returns nil if it cannot,
// or if descriptors are scarce. The caller then reads directly.
func OpenCached(path string) *Reader {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil || uint64(cachedFiles.Load()) >= limit.Cur/descriptorShare {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		_ = f.Close()
		return nil
	}
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
	cachedFiles.Add(1)
	return &Reader{file: f, size: info.Size(), closed: sync.OnceFunc(func() { cachedFiles.Add(-1) })}
}

func (r *Reader) cachedDescriptor() (int, bool) {
	f, ok := r.file.(*os.File)
	if !ok || r.direct {
		return 0, false
	}
	return int(f.Fd()), true
}

// TryReadAt fills b if the page cache has all of it, and the file system can say so. It does not wait for the data,
// but a miss may start to read it, and so wait for the file's metadata or for the device's queue.
func (r *Reader) TryReadAt(b []byte, off int64) bool {
	fd, ok := r.cachedDescriptor()
	if !ok {
		return false
	}
	n, err := unix.Preadv2(fd, [][]byte{b}, off, unix.RWF_NOWAIT)
	return err == nil && n == len(b)
}

// Prefetch starts to read a range into the page cache.
func (r *Reader) Prefetch(off, n int64) {
	if fd, ok := r.cachedDescriptor(); ok && n > 0 {
		_ = unix.Fadvise(fd, off, n, unix.FADV_WILLNEED)
	}
}

// Evict drops a range from the page cache. The kernel drops only whole folios, so the range is widened.
func (r *Reader) Evict(off, n int64) {
	if fd, ok := r.cachedDescriptor(); ok {
		from, to := off&^(hugePage-1), (off+n+hugePage-1)&^(hugePage-1)
		_ = unix.Fadvise(fd, from, to-from, unix.FADV_DONTNEED)
	}
}
