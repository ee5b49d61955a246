package yield

import (
	"cmp"
	"os"
	"syscall"
)

// bell is a pipe by which a goroutine waits for Go's network poller. The runtime polls when a processor has no goroutine
// to run, and otherwise about every 10 ms. After runtime.Gosched it would not poll, and the links between processes would wait.
type bell struct {
	in  syscall.RawConn
	out *os.File
}

func newBell() (*bell, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	in, err := r.SyscallConn()
	return &bell{in, w}, err
}

// wait returns after the next poll.
func (b *bell) wait() error {
	var (
		one    [1]byte
		rung   bool
		failed error
	)
	err := b.in.Read(func(fd uintptr) (done bool) {
		if rung {
			_, failed = syscall.Read(int(fd), one[:])
			return true
		}
		rung = true
		_, failed = b.out.Write(one[:]) // not before Read, which forgets earlier events
		return failed != nil
	})
	return cmp.Or(err, failed)
}
