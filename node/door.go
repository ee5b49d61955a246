package node

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// door is a public port that closes without a reset. The kernel resets what waits in
// the queue of a socket that is closed; so before that everybody there is let in, or
// left to another process that has the same socket.
type door struct {
	*net.TCPListener
	empty  chan struct{} // closed when nobody waits any more
	logger *slog.Logger

	mu   sync.Mutex // guards below, and the deadline of the listener
	mode mode
}

// mode says whom a door lets in.
type mode int

const (
	open    mode = iota // everybody
	closing             // those who wait
	left                // nobody; another process may
)

func newDoor(l *net.TCPListener, logger *slog.Logger) *door {
	return &door{TCPListener: l, empty: make(chan struct{}), logger: logger}
}

// lastCall is how long a door that closes waits for the next one: what had begun to
// connect is there by then.
const lastCall = 50 * time.Millisecond

// Accept implements net.Listener. When the door lets in nobody any more it is
// net.ErrClosed.
func (d *door) Accept() (net.Conn, error) {
	for {
		m := d.await()
		if m == left {
			return nil, net.ErrClosed
		}
		conn, err := d.TCPListener.Accept()
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return conn, err
		}
		if m == open && d.isOpen() { // a deadline that is not of turn: the listener is being closed
			return nil, err
		}
		if m == closing && !d.waits() { // else the deadline passed before the first try
			d.over()
		}
	}
}

func (d *door) isOpen() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mode == open
}

// over ends the last call.
func (d *door) over() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mode = left
	close(d.empty)
}

// await begins the wait for the next connection.
func (d *door) await() mode {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mode == closing {
		_ = d.SetDeadline(time.Now().Add(lastCall)) // a closed listener says so in Accept
	}
	return d.mode
}

// waits reports whether somebody stands in the kernel's queue.
func (d *door) waits() bool {
	n := 0
	err := d.control(func(fd int) (err error) {
		n, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return err
	})
	return n > 0 || errors.Is(err, unix.EINTR)
}

// turn changes the mode of an open door, and wakes Accept. It is false for others.
func (d *door) turn(to mode) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mode != open {
		return false
	}
	d.mode = to
	_ = d.SetDeadline(time.Unix(1, 0))
	return true
}

// leave ends accepting here. Whoever waits is another process's.
func (d *door) leave() { d.turn(left) }

// clearTimeout bounds clear where newcomers can not be kept away.
const clearTimeout = 3 * time.Second

// clear returns when everybody who waited has been let in. Who comes now is not
// answered by the kernel, and asks it again a second later: then the port is
// closed, or the next process has it.
func (d *door) clear() {
	if !d.turn(closing) {
		return
	}
	if err := d.control(dropNewConnections); err != nil && runtime.GOOS == "linux" { // macOS has no socket filters
		d.logger.Warn("cannot hold back new connections during shutdown; some may be reset", "err", err)
	}
	select {
	case <-d.empty:
	case <-time.After(clearTimeout):
	}
}

func (d *door) control(f func(fd int) error) error {
	raw, err := d.SyscallConn()
	if err != nil {
		return err
	}
	return control(raw, f)
}
