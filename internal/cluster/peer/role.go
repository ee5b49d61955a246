package peer

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard/handover"
)

// role is the listener of the leader role's HTTP server in one term.
type role struct {
	term  *replica.Term
	addr  net.Addr
	ctx   context.Context // ends the connections
	conns chan net.Conn

	closed    chan struct{}
	closeOnce sync.Once
}

// ServeLeader gives the connections of Client.DialLeader to a handler until the term ends.
// Requests in flight may then finish until stop is called, which closes all connections,
// including hijacked ones.
func (t *Transport) ServeLeader(term *replica.Term, h http.Handler) (stop func()) {
	s := t.server
	ctx, cancel := context.WithCancel(s.ctx)
	connected, disconnect := context.WithCancel(s.ctx)
	r := &role{term: term, addr: s.listener.Addr(), ctx: connected, conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{
		Handler: h, ReadHeaderTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog: slog.NewLogLogger(s.opts.Logger.Handler(), slog.LevelWarn),
	}
	idle := handover.Follow(server)
	t.role.Store(r)
	t.Publish()
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(r) }) // it ends when r is closed
	running.Go(func() {
		select {
		case <-term.Done():
		case <-ctx.Done():
		}
		t.role.CompareAndSwap(r, nil)
		t.Publish()
		idle.Dismiss()
	})
	return func() {
		cancel()
		timing.Sleep(s.ctx, handover.Grace)
		disconnect()
		_ = r.Close() // it never fails
		running.Wait()
	}
}

func (r *role) Accept() (net.Conn, error) {
	select {
	case conn := <-r.conns:
		return conn, nil
	case <-r.closed:
		return nil, net.ErrClosed
	}
}

func (r *role) Close() error {
	r.closeOnce.Do(func() { close(r.closed) })
	return nil
}

func (r *role) Addr() net.Addr { return r.addr }
