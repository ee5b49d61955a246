package shard

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// distant is a cluster whose other shard has a leader once led is closed, and a slow handshake.
type distant struct{ led chan struct{} }

func (distant) Map() Map { return NewMap(2, 1) }

func (d distant) DialLeader(ctx context.Context, _ ID) (net.Conn, error) {
	select {
	case <-d.led:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case <-time.After(5 * probe):
		conn, _ := net.Pipe()
		return conn, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestDistantShardIsReachedAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock is simulated
		c := distant{make(chan struct{})}
		p := NewPeers(Range{To: 1}, c)
		defer p.Close()
		for _, want := range []time.Duration{hold, probe} {
			began := time.Now()
			if _, err := p.node.dial(t.Context(), "tcp", "1:80"); !errors.Is(err, ErrUnreachable) || time.Since(began) != want {
				t.Fatalf("the dial returned %v after %v, want a failure after %v", err, time.Since(began), want)
			}
		}
		close(c.led)
		time.Sleep(time.Second)
		if _, err := p.node.dial(t.Context(), "tcp", "1:80"); err != nil {
			t.Fatal(err)
		}
	})
}

// hanging is a cluster whose other shard accepts one connection, and then answers nothing.
type hanging struct{ dials atomic.Int32 }

func (*hanging) Map() Map { return NewMap(2, 1) }

func (h *hanging) DialLeader(ctx context.Context, _ ID) (net.Conn, error) {
	if h.dials.Add(1) > 1 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return near, nil
}

func TestCallsFailFastAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPeers(Range{To: 1}, &hanging{})
		defer p.Close()
		for _, want := range []time.Duration{hold + time.Second, probe} {
			ctx, cancel := context.WithTimeout(t.Context(), hold+time.Second)
			began := time.Now()
			_, err := Method[int, int]{Name: "any"}.Call(ctx, p, 1, 0)
			cancel()
			if err == nil || time.Since(began) != want {
				t.Fatalf("the call returned %v after %v, want a failure after %v", err, time.Since(began), want)
			}
		}
	})
}
