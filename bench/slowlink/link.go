// Package slowlink puts a delay on loopback connections, so that tests and benchmarks can run distant nodes on one machine.
package slowlink

import (
	"context"
	"net"
	"sync"
	"time"
)

// Link is a TCP proxy that delays both directions.
type Link struct {
	listener net.Listener
	running  sync.WaitGroup

	mu     sync.Mutex      // guards below
	up     context.Context // ends when the link is cut
	cancel context.CancelFunc
}

// Open starts a proxy on a free port of 127.0.0.1. It adds a round trip to the connections that it forwards to an address.
func Open(to string, roundTrip time.Duration) (*Link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &Link{listener: listener}
	l.up, l.cancel = context.WithCancel(context.Background())
	l.running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			l.mu.Lock()
			ctx, cancel := context.WithCancel(l.up)
			l.mu.Unlock()
			context.AfterFunc(ctx, func() { _ = in.Close() })
			out, err := new(net.Dialer).DialContext(ctx, "tcp", to)
			if err != nil {
				cancel()
				continue
			}
			context.AfterFunc(ctx, func() { _ = out.Close() })
			l.copy(ctx, out, in, roundTrip/2, cancel)
			l.copy(ctx, in, out, roundTrip/2, cancel)
		}
	})
	return l, nil
}

func (l *Link) copy(ctx context.Context, to, from net.Conn, delay time.Duration, done func()) {
	type chunk struct {
		due  time.Time
		data []byte
	}
	chunks := make(chan chunk, 4096)
	l.running.Go(func() {
		defer close(chunks)
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{time.Now().Add(delay), append([]byte(nil), buffer[:n]...)}
		}
	})
	l.running.Go(func() {
		defer done()
		for c := range chunks {
			time.Sleep(time.Until(c.due))
			if ctx.Err() != nil { // the connections are closed only some time after a cut
				continue
			}
			if _, err := to.Write(c.data); err != nil {
				done()
			}
		}
	})
}

// Address returns the address that the proxy listens on.
func (l *Link) Address() string { return l.listener.Addr().String() }

// Cut breaks the link and drops what is on it, or restores the link.
func (l *Link) Cut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cut {
		l.cancel()
	} else if l.up.Err() != nil {
		l.up, l.cancel = context.WithCancel(context.Background())
	}
}

// Close ends all connections, and waits for the proxy's goroutines.
func (l *Link) Close() {
	l.Cut(true)
	_ = l.listener.Close() // it is closed once
	l.running.Wait()
}
