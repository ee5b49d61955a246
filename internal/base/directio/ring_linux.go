package directio

import (
	"errors"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/base/invariant"
)

// ring is an io_uring: a queue of reads and one of their results, in memory that the
// kernel shares. It belongs to the thread that made it, which is woken once, when all
// its reads have ended.
type ring struct {
	fd     int
	queues []byte // mapped
	places []byte // mapped; of sq

	sqTail         *uint32 // we write it
	cqHead, cqTail *uint32 // we write the first, the kernel the second
	sq             []sqEntry
	cq             []cqEntry
	mask, cqMask   uint32
}

// sqEntry asks for a read: struct io_uring_sqe.
type sqEntry struct {
	opcode, flags byte
	priority      uint16
	fd            int32
	offset        uint64
	address       uint64
	length        uint32
	_             uint32
	number        uint64 // comes back in the result
	_             [3]uint64
}

// cqEntry is a result: struct io_uring_cqe.
type cqEntry struct {
	number uint64
	result int32 // bytes, or an error below zero
	flags  uint32
}

// ringParams is struct io_uring_params.
type ringParams struct {
	sqEntries, cqEntries, flags, _, _, features uint32
	_                                           [4]uint32

	sq struct{ head, tail, mask, entries, flags, dropped, array, _, _, _ uint32 }
	cq struct{ head, tail, mask, entries, overflow, cqes, flags, _, _, _ uint32 }
}

const (
	setupSingleIssuer = 1 << 12 // Linux 6.0
	setupDeferTaskrun = 1 << 13 // Linux 6.1: results wake nobody before all are there
	featSingleMap     = 1 << 0
	offsetPlaces      = 0x10000000 // of sqEntry, in the mapping; the queues are at 0
	enterGetEvents    = 1
	opRead            = 22
)

// newRing has room for so many reads. It returns nil where the kernel, or who guards it,
// has no ring for us.
func newRing(entries int) *ring {
	p := ringParams{flags: setupSingleIssuer | setupDeferTaskrun}
	fd, _, errno := syscall.Syscall(unix.SYS_IO_URING_SETUP, uintptr(entries), uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		return nil
	}
	r := &ring{fd: int(fd), mask: p.sqEntries - 1, cqMask: p.cqEntries - 1}
	_, _, errno = syscall.Syscall6(unix.SYS_IO_URING_ENTER, fd, 0, 0, 0, 0, 0) // a guard may know only one call
	if errno != 0 || p.features&featSingleMap == 0 || r.share(&p) != nil {
		r.close()
		return nil
	}
	return r
}

// share maps what the kernel shares with us.
func (r *ring) share(p *ringParams) error {
	size := max(p.sq.array+p.sqEntries*4, p.cq.cqes+p.cqEntries*uint32(unsafe.Sizeof(cqEntry{})))
	var err, err2 error
	r.queues, err = mapRing(r.fd, 0, int(size))
	r.places, err2 = mapRing(r.fd, offsetPlaces, int(p.sqEntries)*int(unsafe.Sizeof(sqEntry{})))
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	at := func(offset uint32) unsafe.Pointer { return unsafe.Pointer(&r.queues[offset]) }
	r.sqTail, r.cqHead, r.cqTail = (*uint32)(at(p.sq.tail)), (*uint32)(at(p.cq.head)), (*uint32)(at(p.cq.tail))
	r.sq = unsafe.Slice((*sqEntry)(unsafe.Pointer(&r.places[0])), p.sqEntries)
	r.cq = unsafe.Slice((*cqEntry)(at(p.cq.cqes)), p.cqEntries)
	order := unsafe.Slice((*uint32)(at(p.sq.array)), p.sqEntries)
	for i := range order { // once and for all
		order[i] = uint32(i)
	}
	return nil
}

func mapRing(fd int, offset int64, size int) ([]byte, error) {
	return syscall.Mmap(fd, offset, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED|syscall.MAP_POPULATE)
}

func (r *ring) close() {
	if r.queues != nil {
		_ = syscall.Munmap(r.queues)
	}
	if r.places != nil {
		_ = syscall.Munmap(r.places)
	}
	_ = syscall.Close(r.fd)
}

// read has the kernel do, side by side, the reads that have room in memory, and
// returns when it has ended with all of them. What did not come whole, for whatever
// reason, stays undone: a pread will say why.
func (r *ring) read(memory []byte, reads []read) {
	tail, n := *r.sqTail, uint32(0)
	for i := range reads {
		q := &reads[i]
		f, ok := q.file.file.(*os.File) // other files come from a vfs.FS
		if !ok || q.at < 0 || q.size == 0 || q.off%Align != 0 || q.size%Align != 0 || !q.file.holds(q.off, q.size) {
			continue
		}
		r.sq[tail&r.mask] = sqEntry{
			opcode: opRead, fd: int32(f.Fd()), offset: uint64(q.off), number: uint64(i),
			address: uint64(uintptr(unsafe.Pointer(&memory[q.at]))), length: uint32(q.size),
		}
		tail++
		n++
	}
	atomic.StoreUint32(r.sqTail, tail)
	for asked, left := n, n; left > 0; {
		asked -= r.enter(asked, left)
		left -= r.reap(reads)
	}
	runtime.KeepAlive(reads) // and so the files are open
}

// enter hands over what was asked and not taken yet, and waits for all results, if
// no signal comes. It returns how many the kernel took.
func (r *ring) enter(asked, left uint32) uint32 {
	taken, _, errno := syscall.Syscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), uintptr(asked), uintptr(left), enterGetEvents, 0, 0)
	switch errno {
	case 0:
		return uint32(taken)
	case syscall.EINTR:
	case syscall.EAGAIN, syscall.EBUSY: // it has no memory just now
		time.Sleep(time.Millisecond)
	default: // it may yet write to our memory, and we cannot learn when it has
		invariant.Violated("io_uring_enter: %v", errno)
	}
	return 0
}

// reap takes the results that are there.
func (r *ring) reap(reads []read) uint32 {
	head, tail := *r.cqHead, atomic.LoadUint32(r.cqTail)
	for i := head; i != tail; i++ {
		c := &r.cq[i&r.cqMask]
		q := &reads[c.number]
		q.done = int(c.result) == q.size
	}
	atomic.StoreUint32(r.cqHead, tail)
	return tail - head
}
