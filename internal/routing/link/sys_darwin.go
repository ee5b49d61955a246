package link

import (
	"errors"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// bootClock counts from boot. On macOS this clock includes time spent asleep.
const bootClock = unix.CLOCK_MONOTONIC_RAW

// listenPrivate listens on a Unix socket that only its owner can connect to. macOS
// cannot set the mode of an unbound socket, so the umask applies until the chmod.
func listenPrivate(path string) (net.Listener, error) {
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// socketAddress is the path of a socket in dir. macOS limits it to 103 bytes.
func socketAddress(dir *os.File, name string) string {
	return filepath.Join(dir.Name(), name)
}
