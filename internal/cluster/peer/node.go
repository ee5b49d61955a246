package peer

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

// forNode is the purpose of a connection for calls that concern a whole node.
const forNode = "node"

// DialNode returns a connection on which HTTP/1.1 reaches the handler that a node has given to
// ServeNode.
func (c *Client) DialNode(ctx context.Context, address string) (net.Conn, error) {
	conn, _, err := c.open(ctx, address, request{Purpose: forNode})
	if err != nil {
		return nil, err
	}
	return conn.release(c.tracker.ctx), nil
}

// CallableNodes returns the addresses of the connected nodes, for DialNode.
func (c *Client) CallableNodes() (addresses []string) {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start()
	for address, w := range t.watches {
		if w.connected {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// ServeNode has the node for which the client speaks give the connections of DialNode to a
// handler, until stop is called.
func (c *Client) ServeNode(h http.Handler) (stop func()) {
	ctx, cancel := context.WithCancel(c.tracker.ctx)
	l := &nodeListener{ctx: ctx, cancel: cancel, conns: make(chan net.Conn)}
	server := &http.Server{
		Handler: h, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog: slog.NewLogLogger(c.logger().Handler(), slog.LevelWarn),
	}
	c.nodeCalls.Store(l)
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(l) }) // it ends with ctx
	return func() {
		cancel()
		running.Wait()
	}
}

// takeNodeCalls passes a connection to the handler of ServeNode.
func (s *Server) takeNodeCalls(c *Conn) {
	l := s.nodeCalls.Load()
	if l == nil || l.ctx.Err() != nil {
		_ = s.answer(c, errNotRunning) // it is closed anyway
	} else if s.answer(c, nil) == nil {
		select {
		case l.conns <- c.release(l.ctx):
			return
		case <-l.ctx.Done():
		}
	}
	c.Close()
}

// nodeListener is the listener of ServeNode.
type nodeListener struct {
	ctx    context.Context // ends the connections
	cancel context.CancelFunc
	conns  chan net.Conn
}

func (l *nodeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *nodeListener) Close() error {
	l.cancel()
	return nil
}

func (*nodeListener) Addr() net.Addr { return &net.TCPAddr{} }
