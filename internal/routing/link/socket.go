package link

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// The Unix sockets in the folder of a store, by which others on the same machine reach it:
// gateways, and the tools of operators.
const (
	socketName = "gateways.sock"
	toolsName  = "tools.sock"
)

// SocketPath is where Listen makes the socket.
func SocketPath(folder string) string { return filepath.Join(folder, socketName) }

// socket is a listener that holds its folder. The folder's lock says whose the
// socket is: what a killed process left may be removed, that of a living one not.
type socket struct {
	net.Listener
	folder *os.File
}

// Listen opens the address of a store for gateways: a Unix socket in its folder,
// which the folder's owner alone can reach. The folder is made where it is
// missing, and refused where another process goes on listening in it.
func Listen(folder string) (net.Listener, error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	f, err := os.Open(folder)
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	if err := lock(f); err != nil {
		return nil, errors.Join(fmt.Errorf("link: cannot lock %s; another process may be using it: %w", folder, err), f.Close())
	}
	return listenIn(f, socketName)
}

// lockWait is how long a folder may still be another's: a process that was killed holds it until
// the system has taken it apart, which whoever starts the next one does not see.
const lockWait = 2 * time.Second

func lock(folder *os.File) error {
	for end := time.Now().Add(lockWait); ; time.Sleep(10 * time.Millisecond) {
		err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(end) {
			return err
		}
	}
}

// ListenForTools opens the address of a store for tools: like Listen, in a folder that the
// caller has locked by other means.
func ListenForTools(folder string) (net.Listener, error) {
	f, err := os.Open(folder)
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	return listenIn(f, toolsName)
}

// listenIn opens a socket in a folder, in place of one that is left there.
func listenIn(f *os.File, name string) (net.Listener, error) {
	path := socketAddress(f, name)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("link: %w", err), f.Close())
	}
	l, err := listenPrivate(path)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("link: %w", err), f.Close())
	}
	return &socket{Listener: l, folder: f}, nil
}

// Close removes the socket and lets go of the folder.
func (s *socket) Close() error { return errors.Join(s.Listener.Close(), s.folder.Close()) }

// Dialer connects to the process that listens in a folder. The folder is opened
// each time: it may be another one since, put back from a copy.
func Dialer(folder string) Dial { return dialIn(folder, socketName) }

// ToolsDialer is Dialer for ListenForTools.
func ToolsDialer(folder string) Dial { return dialIn(folder, toolsName) }

func dialIn(folder, name string) Dial {
	return func(ctx context.Context) (net.Conn, error) {
		f, err := os.Open(folder)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		conn, err := new(net.Dialer).DialContext(ctx, "unix", socketAddress(f, name))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Join(folder, name), err)
		}
		return conn, nil
	}
}
