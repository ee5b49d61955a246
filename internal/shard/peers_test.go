package shard

import (
	"context"
	"errors"
	"net"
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
			if _, err := p.dial(t.Context(), "tcp", "1:80"); !errors.Is(err, ErrUnreachable) || time.Since(began) != want {
				t.Fatalf("the dial returned %v after %v, want a failure after %v", err, time.Since(began), want)
			}
		}
		close(c.led)
		time.Sleep(time.Second)
		if _, err := p.dial(t.Context(), "tcp", "1:80"); err != nil {
			t.Fatal(err)
		}
	})
}
