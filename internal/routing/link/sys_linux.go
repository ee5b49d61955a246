package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// bootClock counts from boot, including time spent suspended.
const bootClock = unix.CLOCK_BOOTTIME

// listenPrivate listens on a Unix socket that only its owner can connect to. The mode
// is set before the socket is bound, so there is no window in which others can connect.
func listenPrivate(path string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		err := c.Control(func(fd uintptr) { failed = syscall.Fchmod(int(fd), 0o600) })
		return errors.Join(err, failed)
	}}
	return config.Listen(context.Background(), "unix", path)
}

// socketAddress names a socket through the descriptor of its directory, because a
// socket address holds 107 bytes and the directory's path may be longer.
func socketAddress(dir *os.File, name string) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), name)
}
