package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/routing/link"
)

// noProbes keeps the kernel from asking idle connections whether they live.
// Sessions have heartbeats, and each probe wakes a phone.
const noProbes = -1

// publicIdleTimeout exceeds the 15 minutes for which some proxies keep an idle connection.
const publicIdleTimeout = 20 * time.Minute

// newFront makes a public port of an open listener, which it closes if it fails.
// Every process that clients connect to does it here.
func newFront(open net.Listener, o gateway.ListenerOptions, logger *slog.Logger) (*gateway.Listener, error) {
	o.Logger = logger
	o.IdleTimeout = cmp.Or(o.IdleTimeout, publicIdleTimeout)
	tcp, ok := open.(*net.TCPListener)
	if !ok {
		return nil, errors.Join(fmt.Errorf("node: the public listener must be TCP, not %v", open.Addr().Network()), open.Close())
	}
	l, err := gateway.NewListener(newDoor(tcp, logger), o)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), open.Close())
	}
	return l, nil
}

// ListenShared opens a public port that others have open, too: the kernel gives
// each of them its share of the connections. They must be of one user.
func ListenShared(address string) (net.Listener, error) {
	return listenPublic(address, func(_, _ string, c syscall.RawConn) error {
		return control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
	})
}

// listenPublic opens a port for clients. It uses plain TCP, because a Multipath TCP
// socket, which is Go's default, rejects the filter that a graceful shutdown attaches.
func listenPublic(address string, prepare func(network, address string, c syscall.RawConn) error) (net.Listener, error) {
	config := net.ListenConfig{KeepAlive: noProbes, Control: prepare}
	config.SetMultipathTCP(false)
	l, err := config.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	return l, nil
}

// CheckFolder refuses a folder whose store another process serves to gateways: those
// that are started for a store of ours would join that one.
func CheckFolder(folder string) error {
	l, err := link.Listen(folder)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	return l.Close()
}

// control calls f with the descriptor of a socket.
func control(c syscall.RawConn, f func(fd int) error) error {
	var failed error
	err := c.Control(func(fd uintptr) { failed = f(int(fd)) })
	return errors.Join(err, failed)
}
