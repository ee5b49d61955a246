package client

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/testenv"
)

// simulated is a client on a simulated network.
type simulated struct {
	*network
	c *Client
}

// errand is something that a user waits for.
type errand func(simulated, context.Context) error

func simulate(t *testing.T, name string, test func(*testing.T, simulated)) {
	t.Run(name, func(t *testing.T) {
		testenv.Simulate(t, func(t *testing.T) {
			n := &network{t: t, file: strings.Repeat("0123456789a", 20_000)}
			n.conditions.Store(&conditions{})
			d := start(t, Options{
				URL: "ws://parley.test/ws", Token: func(context.Context) (string, error) { return "token", nil },
				Logger: slog.New(slog.DiscardHandler), dial: n.dial,
			})
			d.untilSynced()
			test(t, simulated{n, d.Client})
		})
	})
}

func (s simulated) within(limit time.Duration, do errand) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	if err := do(s, ctx); err != nil {
		s.t.Fatalf("within %v and %d connections: %v", limit, s.dials.Load(), err)
	}
}

func sending(count, size int) errand {
	return func(s simulated, ctx context.Context) (err error) {
		var d Draft
		for range count {
			d, err = s.c.SendText(room(1), strings.Repeat("x", size))
			if err != nil {
				return err
			}
		}
		for err == nil && d.Seq == 0 && timing.Sleep(ctx, 100*time.Millisecond) {
			d, err = s.c.Draft(d.ID)
		}
		return errors.Join(err, ctx.Err())
	}
}

func (s simulated) call(ctx context.Context) error {
	_, err := s.c.MediaURL(ctx, room(1), parley.MediaID{1})
	return err
}

func (s simulated) sync(ctx context.Context) error {
	s.c.mu.Lock()
	s.c.startSync(s.c.session)
	s.c.mu.Unlock()
	for synced := false; !synced && timing.Sleep(ctx, 100*time.Millisecond); {
		s.c.mu.Lock()
		synced = s.c.session != nil && !s.c.session.syncing
		s.c.mu.Unlock()
	}
	return ctx.Err()
}

func (s simulated) upload(ctx context.Context) error {
	return s.c.putFile(ctx, "http://parley.test/file", octetStream, int64(len(s.file)), strings.NewReader(s.file), nil)
}

func (s simulated) download(ctx context.Context) error {
	body, err := s.c.getFile(ctx, "http://parley.test/file", nil)
	if err != nil {
		return err
	}
	defer body.Close()
	file, err := io.ReadAll(body)
	if err == nil && string(file) != s.file {
		return errors.New("the downloaded file differs")
	}
	return err
}

func TestFrozenServer(t *testing.T) {
	for name, c := range map[string]struct {
		do    errand
		later int64         // new connections that the balancer gives to the frozen server
		after time.Duration // when it freezes
	}{
		"message":         {do: sending(1, 1)},
		"largest message": {do: sending(1, 60_000)},
		"call":            {do: simulated.call},
		"sync":            {do: simulated.sync},
		"handshake":       {do: sending(1, 1), later: 1},
		"upload":          {do: simulated.upload, later: 1},
		"download":        {do: simulated.download, later: 1},
		"upload midway":   {do: simulated.upload, after: 100 * time.Millisecond},
		"download midway": {do: simulated.download, after: 100 * time.Millisecond},
	} {
		simulate(t, name, func(_ *testing.T, s simulated) {
			s.file = s.file[:15_000] // a larger upload gets more time
			s.conditions.Store(&conditions{perByte: 10 * time.Microsecond})
			frozen := s.dials.Load() + c.later
			if c.after > 0 {
				frozen++ // the transfer's connection
			}
			time.AfterFunc(c.after, func() { s.frozenTo.Store(frozen) })
			s.within(15*time.Second, c.do)
		})
	}
}

func TestNoLoopOfReconnects(t *testing.T) {
	const second, rounds = time.Second, 8
	for name, c := range map[string]struct {
		conditions
		do    errand
		dials int64
	}{
		"large messages on a slow link":   {conditions{perByte: slowLink}, sending(3, 60_000), 0},
		"large replies on a slow link":    {conditions{perByte: slowLink, padding: 160 << 10}, simulated.call, 0},
		"downloads on a slow link":        {conditions{perByte: slowLink}, simulated.download, rounds},
		"uploads on a slow link":          {conditions{perByte: slowLink}, simulated.upload, rounds},
		"uploads to an overloaded server": {conditions{reply: 55 * second}, simulated.upload, 2 * rounds},
		"overload that spares pings":      {conditions{reply: 40 * second}, simulated.call, 0},
		"overload that delays everything": {conditions{reply: 20 * second, pong: 20 * second, login: 4 * second}, simulated.call, 2},
		"overload with slow handshakes":   {conditions{reply: 10 * second, pong: 10 * second, login: 10 * second}, simulated.call, 2},
	} {
		simulate(t, name, func(t *testing.T, s simulated) {
			s.conditions.Store(&c.conditions)
			for range rounds {
				s.within(2*time.Minute, c.do)
				time.Sleep(time.Minute)
			}
			if dials := s.dials.Load() - 1; dials > c.dials {
				t.Errorf("%d new connections, want at most %d", dials, c.dials)
			}
			s.conditions.Store(&conditions{})
			time.Sleep(6 * time.Minute) // the longer timeout expires
			s.frozenTo.Store(s.dials.Load())
			s.within(8*time.Second, simulated.call)
		})
	}
}

func TestIdleClientSendsNothing(t *testing.T) {
	simulate(t, "after a call", func(t *testing.T, s simulated) {
		s.within(time.Second, simulated.call)
		before := s.sent.Load()
		time.Sleep(10 * time.Minute)
		if sent := s.sent.Load() - before; sent != 0 {
			t.Errorf("it sent %d bytes", sent)
		}
	})
}
