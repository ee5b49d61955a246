package gateway

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// TestDrainLosesNoAnswer drains while requests are with the backend: their
// answers reach the client before the close frame, later requests are refused.
func TestDrainLosesNoAnswer(t *testing.T) {
	strict.Test(t)
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{SessionsMax: 16})
		b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // answered below
		busy := []*fake{connect(t, s, "ann", wire.Binary, time.Time{}), connect(t, s, "ann", wire.JSON, time.Time{}), connect(t, s, "bob", wire.Binary, time.Time{})}
		idle := connect(t, s, "carl", wire.Binary, time.Time{})
		for i, f := range busy {
			f.request(send(1, parley.StreamID(i+1)), send(2, parley.StreamID(i+1)))
		}
		drained := make(chan error, 1)
		go func() { drained <- s.Drain(t.Context()) }()
		time.Sleep(time.Second)
		synctest.Wait()

		if m := idle.unchecked(); len(m) != 1 || m[0].GoingAway == nil || idle.closeCode() != wire.CloseGoingAway {
			t.Errorf("the idle session was told %v and closed with %v", m, idle.closeCode())
		}
		for i, f := range busy {
			f.request(send(3, parley.StreamID(i+1)))
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		select {
		case err := <-drained:
			t.Fatalf("drained with requests unanswered: %v", err)
		default:
		}
		for _, f := range busy {
			m := f.unchecked()
			if len(m) < 2 || m[0].GoingAway == nil || m[1].ReplyTo != 3 || m[1].Error.GetCode() != uint32(parley.Stopping) || f.closeCode() != 0 {
				t.Errorf("told %v and closed with %v, while draining", m, f.closeCode())
			}
			for id := range uint32(2) {
				s.Reply(f.session.id, &wire.ServerMessage{ReplyTo: id + 1, Done: &wire.Done{}})
			}
		}
		s.Flush()
		if err := <-drained; err != nil {
			t.Error(err)
		}
		for _, f := range busy {
			if m := f.unchecked(); len(m) != 2 || m[0].ReplyTo != 1 || m[1].ReplyTo != 2 || f.closeCode() != wire.CloseGoingAway {
				t.Errorf("answered %v and closed with %v", m, f.closeCode())
			}
		}
		closeFake(t, s, b, append(busy, idle)...)
	})
}

func TestDrainEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{SessionsMax: 16})
		b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // never answered
		f := connect(t, s, "ann", wire.Binary, time.Time{})
		f.request(send(1, 1))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		start := time.Now()
		if err := s.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 10*time.Second {
			t.Errorf("drained after %v: %v", time.Since(start), err)
		}
		synctest.Wait()
		if code := f.closeCode(); code != wire.CloseGoingAway {
			t.Errorf("closed with %v", code)
		}
		closeFake(t, s, b, f)
	})
}

// Those who are sent away come back one after the other, about a thousand a second.
func TestDrainSpreadsThoseWhoComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{})
		const count = 2000
		fakes := make([]*fake, count)
		for i := range fakes {
			fakes[i] = connect(t, s, "user"+string(rune('一'+i)), wire.Binary, time.Time{})
		}
		if err := s.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		var halfSeconds [5]int
		for _, f := range fakes {
			m := f.unchecked()
			if len(m) == 0 || m[0].GoingAway == nil {
				t.Fatalf("instead of going away: %v", m)
			}
			after := m[0].GoingAway.RetryAfterMs
			if after < 500 || after > 2500 {
				t.Fatalf("asked to come back after %d ms", after)
			}
			halfSeconds[min(after/500, 4)]++
		}
		for i, n := range halfSeconds[1:] {
			if n < 350 || n > 650 {
				t.Errorf("%d of %d come back in half second %d of 5", n, count, i+2)
			}
		}
		closeFake(t, s, b, fakes...)
	})
}

func TestHandshakesAreRefusedWhileDraining(t *testing.T) {
	s, b, addr := newServer(t, Options{})
	b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // never answered
	c := dial(t, addr, "ann", wire.Binary)
	c.request(send(1, 1))
	eventually(t, "the request", func() bool { return s.Stats().Requests == 1 })
	ctx, cancel := context.WithCancel(t.Context())
	drained := make(chan error)
	go func() { drained <- s.Drain(ctx) }()
	if m, err := c.read(); err != nil || m[0].GoingAway == nil {
		t.Fatalf("instead of going away: %v, %v", m, err)
	}
	if _, response := dialRaw(t, addr, handshakeOf("dora", wire.Binary, nil)); response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a handshake while draining: %s", response.Status)
	}
	cancel()
	if err := <-drained; !errors.Is(err, context.Canceled) {
		t.Errorf("drained: %v", err)
	}
	if code := c.closed(); code != wire.CloseGoingAway {
		t.Errorf("closed with %v", code)
	}
}

func TestCloseSaysSo(t *testing.T) {
	s, _, addr := newServer(t, Options{})
	c := dial(t, addr, "ann", wire.Binary)
	eventually(t, "the poller to have it", func() bool {
		for session := range s.registry.all() {
			return session.idle()
		}
		return false
	})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if code := c.closed(); code != wire.CloseGoingAway {
		t.Errorf("closed with %v", code)
	}
	s.Push([]parley.UserID{user("ann")}, 0, message(1)) // nobody is there, nothing happens
	s.Reply(1, message(1))
	s.Flush()
}
