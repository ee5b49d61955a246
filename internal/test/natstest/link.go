package natstest

import (
	"context"
	"net"
	"sync"
	"time"
)

// link is a TCP proxy that delays both directions.
type link struct {
	listener net.Listener
	running  sync.WaitGroup

	mu     sync.Mutex      // guards below
	up     context.Context // ends when the link is cut
	cancel context.CancelFunc
}

func openLink(to string, delay time.Duration) (*link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &link{listener: listener}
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
			l.copy(ctx, out, in, delay, cancel)
			l.copy(ctx, in, out, delay, cancel)
		}
	})
	return l, nil
}

func (l *link) copy(ctx context.Context, to, from net.Conn, delay time.Duration, done func()) {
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

func (l *link) address() string { return l.listener.Addr().String() }

func (l *link) set(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cut {
		l.cancel()
	} else if l.up.Err() != nil {
		l.up, l.cancel = context.WithCancel(context.Background())
	}
}

func (l *link) close() {
	l.set(true)
	_ = l.listener.Close() // it is closed once
	l.running.Wait()
}

// Delay returns the address of a proxy that adds a round trip to the connections to another address, and a function that stops it.
func Delay(to string, roundTrip time.Duration) (address string, stop func(), err error) {
	l, err := openLink(to, roundTrip/2)
	if err != nil {
		return "", nil, err
	}
	return l.address(), l.close, nil
}
