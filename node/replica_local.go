package node

import (
	"context"
	"net"
	"sync"

	"github.com/parleychat/parley/internal/cluster/mux"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/link"
)

// preferLocal reaches a leader on this node without TCP and TLS.
func (r *Replica) preferLocal(id shard.ID, dial link.Dial) link.Dial {
	local := func() (net.Conn, error) {
		if t := r.termOf(id); t != nil {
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

// localListener accepts connections from this process.
type localListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newLocalListener() *localListener {
	return &localListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *localListener) dial() (net.Conn, error) {
	near, far := mux.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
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
