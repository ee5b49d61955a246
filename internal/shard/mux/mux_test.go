package mux

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	echoTarget = iota
	hungTarget
	refusedTarget
)

func accept(target uint16) func(*Stream) {
	switch target {
	case echoTarget:
		return func(s *Stream) {
			_, _ = io.Copy(s, s)
			_ = s.Close()
		}
	case hungTarget:
		return func(*Stream) {}
	}
	return nil
}

// connect returns both ends of a session. All tests run on synctest's clock.
func connect(t *testing.T) (client, server *Session) {
	a, b := net.Pipe()
	client, server = NewSession(a, nil), NewSession(b, accept)
	run(t, client)
	run(t, server)
	return client, server
}

func run(t *testing.T, s *Session) {
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run() })
	t.Cleanup(func() {
		_ = s.conn.Close()
		running.Wait()
	})
}

func open(t *testing.T, s *Session, target uint16) *Stream {
	t.Helper()
	st, err := s.Open(t.Context(), target)
	if err != nil {
		t.Fatal(err)
	}
	return st
}

func echo(t *testing.T, s *Stream, size int) {
	sent, got := make([]byte, size), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(sent)
	go func() { _, _ = s.Write(sent) }()
	if _, err := io.ReadFull(s, got); err != nil || !bytes.Equal(sent, got) {
		t.Errorf("the echo of %d bytes differs: %v", size, err)
	}
}

func TestStreamsAreIndependent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t)
		hung := open(t, client, hungTarget)
		_ = hung.SetWriteDeadline(time.Now().Add(time.Minute))
		if n, err := hung.Write(make([]byte, windowMax)); n != windowFirst || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("a stream that nobody reads took %d bytes: %v", n, err)
		}
		var all sync.WaitGroup
		for _, size := range []int{1, payloadMax, payloadMax + 1, windowFirst + 1, 3 * windowMax, 2*windowMax + 1} {
			s := open(t, client, echoTarget)
			all.Go(func() {
				echo(t, s, size)
				_ = s.Close()
			})
		}
		all.Wait()
		if _, err := client.Open(t.Context(), refusedTarget); !errors.Is(err, ErrRefused) {
			t.Errorf("got %v, want a refusal", err)
		}
		if c, s := client.Stats().Streams, server.Stats().Streams; c != 1 || s != 1 || client.buffered != 0 {
			t.Errorf("%d and %d streams are left, with %d bytes", c, s, client.buffered)
		}
	})
}

func TestWindowGrowsWithUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := connect(t)
		s := open(t, client, echoTarget)
		granted := func() int {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.granted
		}
		echo(t, s, 1000)
		if granted() > windowFirst {
			t.Errorf("a stream that has read 1000 bytes may be sent %d", granted())
		}
		echo(t, s, 2*windowMax)
		if granted() <= windowMax/2 {
			t.Errorf("a busy stream may be sent only %d bytes", granted())
		}
	})
}

func TestPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pipe()
		go accept(echoTarget)(b)
		echo(t, a, 5*windowFirst)
		go func() {
			time.Sleep(time.Second)
			_ = a.SetReadDeadline(time.Unix(1, 0)) // as net/http interrupts a read
		}()
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("an interrupted read: %v", err)
		}
		_ = a.Close()

		a, b = Pipe()
		_, _ = a.Write([]byte("last"))
		ctx, cancel := context.WithCancel(t.Context())
		a.CloseWith(ctx)
		cancel()
		if got, err := io.ReadAll(b); string(got) != "last" || err != nil {
			t.Errorf("read %q before the end: %v", got, err)
		}
		if _, err := b.Write([]byte("late")); err == nil || b.TryWrite([]byte("late")) != 0 {
			t.Error("wrote to a closed stream")
		}
	})
}

func TestFramesShareWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		s := NewSession(a, nil)
		for id := range uint32(100) {
			s.add(id).TryWrite([]byte("x"))
		}
		run(t, s)
		if n, err := b.Read(make([]byte, 4096)); n != 100*(headerSize+1) {
			t.Errorf("the first write has %d bytes: %v", n, err)
		}
	})
}

func TestIdleStreamsSendNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := connect(t)
		for range 100 {
			open(t, client, hungTarget)
		}
		before := client.Stats().Frames
		time.Sleep(time.Minute + pingEvery/2)
		if n := client.Stats().Frames - before; n != 60 || client.Err() != nil {
			t.Errorf("%d frames in a minute: %v", n, client.Err())
		}
	})
}

func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := net.Pipe()
		s, began := NewSession(a, nil), time.Now()
		run(t, s)
		if _, err := s.Open(t.Context(), echoTarget); !errors.Is(err, errSilent) || time.Since(began) > 5*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestViolations(t *testing.T) {
	opened := []byte{1, 0, 0, 0, byte(kindOpen), 2, 0, hungTarget, 0}
	full := append([]byte{1, 0, 0, 0, byte(kindData), 0, payloadMax >> 8}, make([]byte, payloadMax)...)
	for name, frames := range map[string][]byte{
		"long frame":    {1, 0, 0, 0, byte(kindData), 0xff, 0xff},
		"unknown kind":  {1, 0, 0, 0, 99, 0, 0},
		"short credit":  {1, 0, 0, 0, byte(kindCredit), 0, 0},
		"opened twice":  opened,
		"beyond credit": bytes.Repeat(full, windowFirst/payloadMax+1),
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := net.Pipe()
			go func() { _, _ = a.Write(append(opened[:len(opened):len(opened)], frames...)) }()
			if err := NewSession(b, accept).Run(); !errors.Is(err, errProtocol) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
