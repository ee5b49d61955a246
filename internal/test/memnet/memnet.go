// Package memnet is a network within one process. Its connections block durably in the sense of
// package synctest, so code that uses them can run on simulated time.
package memnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/parleychat/parley/internal/shard/mux"
)

// backlog is how many connections may wait for Accept.
const backlog = 1024

// Network connects dialers to listeners by address. The zero value is ready for use. Several bubbles
// may share a network, if none dials an address of another.
type Network struct {
	mu        sync.Mutex // guards below, and the sends to the listeners
	listeners map[string]*listener
	ports     int
}

// Address returns an unused address that looks like one on loopback. A later one sorts after it.
func (n *Network) Address() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports++
	return fmt.Sprint("127.0.0.1:", 10000+n.ports)
}

// Listen opens an address, which may be any string.
func (n *Network) Listen(address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[address] != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, syscall.EADDRINUSE)
	}
	if n.listeners == nil {
		n.listeners = make(map[string]*listener)
	}
	l := &listener{network: n, address: address, waiting: make(chan net.Conn, backlog)}
	n.listeners[address] = l
	return l, nil
}

// Dial connects to an address. Like TCP, it does not wait for Accept.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[address]
	if l == nil || len(l.waiting) == backlog {
		return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
	}
	near, far := mux.Pipe()
	l.waiting <- conn{far}
	return conn{near}, nil
}

type listener struct {
	network *Network
	address string
	waiting chan net.Conn
}

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.waiting
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

// Close also closes the connections that were not accepted.
func (l *listener) Close() error {
	n := l.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[l.address] != l {
		return net.ErrClosed
	}
	delete(n.listeners, l.address)
	close(l.waiting)
	for c := range l.waiting {
		_ = c.Close() // it never fails
	}
	return nil
}

func (l *listener) Addr() net.Addr { return &net.UnixAddr{Net: "memory", Name: l.address} }

// conn stands for a socket. It hides the type mux.Stream, on which a link would send no beats.
type conn struct{ net.Conn }

func (c conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = syscall.ECONNRESET
	}
	return n, err
}
