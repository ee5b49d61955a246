package node

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/link"
)

// preferLocal lets the leader's own gateway reach it without TCP and TLS.
func (r *Replica) preferLocal(id shard.ID, dial link.Dial) link.Dial {
	local := func() (net.Conn, error) {
		if t := r.term.Load(); t != nil && id == shard.Meta {
			return t.local.dial()
		}
		return nil, net.ErrClosed
	}
	return func(ctx context.Context) (net.Conn, error) {
		if conn, err := local(); err == nil {
			return conn, nil
		}
		remote, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		if conn, err := local(); err == nil { // this node has won the election meanwhile
			_ = remote.Close() // it was never used
			return conn, nil
		}
		return remote, nil
	}
}

// localListener accepts connections from this process. They are socket pairs, which unlike
// net.Pipe have buffers and allow the link's direct writes.
type localListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newLocalListener() *localListener {
	return &localListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *localListener) dial() (net.Conn, error) {
	syscall.ForkLock.RLock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, err
	}
	near, err := connOf(fds[0])
	if err != nil {
		return nil, errors.Join(err, syscall.Close(fds[1]))
	}
	far, err := connOf(fds[1])
	if err != nil {
		return nil, errors.Join(err, near.Close())
	}
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, errors.Join(net.ErrClosed, near.Close(), far.Close())
	}
}

// connOf takes over a socket.
func connOf(fd int) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), "local")
	defer func() { _ = f.Close() }() // the connection has a duplicate
	return net.FileConn(f)
}

// Accept implements net.Listener.
func (l *localListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *localListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (*localListener) Addr() net.Addr { return &net.UnixAddr{Name: "local", Net: "unix"} }
