package client

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestSlowTokenFunctions(t *testing.T) {
	for name, takes := range map[string]func(call int64) time.Duration{
		"hangs once": func(call int64) time.Duration { return time.Duration(2-min(call, 2)) * 1000 * time.Hour },
		"takes 30 s": func(int64) time.Duration { return 30 * time.Second },
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				n := &network{t: t}
				n.conditions.Store(&conditions{})
				var calls atomic.Int64
				token := func(ctx context.Context) (string, error) {
					timing.Sleep(ctx, takes(calls.Add(1)))
					return "token", ctx.Err()
				}
				start(t, Options{URL: "ws://parley.test/ws", Token: token, Logger: slog.New(slog.DiscardHandler), dial: n.dial})
				time.Sleep(2 * time.Minute)
				if n.dials.Load() == 0 {
					t.Errorf("no connection after %d calls", calls.Load())
				}
			})
		})
	}
}

func TestBlockedWebSockets(t *testing.T) {
	type answer struct {
		status int
		body   string
	}
	own := answer{http.StatusUpgradeRequired, upgradeRequired}
	for name, c := range map[string]struct {
		upgrade, plain answer
		blocked        bool
	}{
		"stripped":       {own, own, true},
		"refused":        {answer{http.StatusForbidden, "<h1>Denied</h1>"}, own, true},
		"overloaded":     {answer{http.StatusServiceUnavailable, "too many sessions"}, own, false},
		"session limit":  {answer{http.StatusTooManyRequests, "too many sessions for this user"}, own, false},
		"restart":        {answer{http.StatusBadGateway, "Bad Gateway"}, own, false},
		"own refusal":    {answer{http.StatusForbidden, parley.NotAllowed.String()}, own, false},
		"captive portal": {answer{http.StatusForbidden, "Log in"}, answer{http.StatusOK, "Log in"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				a := c.plain
				if r.Header.Get("Upgrade") != "" {
					a = c.upgrade
				}
				http.Error(w, a.body, a.status)
			}))
			t.Cleanup(proxy.Close)
			o := testOptions(newServer(t), wire.Binary, nil)
			o.URL = strings.Replace(proxy.URL, "http", "ws", 1)
			d := start(t, o)
			var err error
			d.until("a failure", func() bool {
				d.Client.mu.Lock()
				defer d.Client.mu.Unlock()
				err = d.connection.Err
				return err != nil
			})
			if errors.Is(err, ErrWebSocketBlocked) != c.blocked || (c.blocked && isLogin(err)) {
				t.Error(err)
			}
		})
	}
}

func TestEndlessTokenDoesNotSetTheClock(t *testing.T) {
	expires := time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, expires.Unix()))
	clock := clockOf("x."+claims+".x", &wire.Welcome{TokenExpiresInMs: time.Until(expires).Milliseconds()})
	if !clock.server.Equal(clock.local) {
		t.Errorf("the server's time is %v", clock.server)
	}
}

func TestSilenceFollowsTheServersClock(t *testing.T) {
	for _, ahead := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		s, serverNow := newServer(t), time.Now().Add(-ahead).Truncate(time.Second)
		o := testOptions(s, wire.Binary, nil)
		claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, serverNow.Unix()+3600))
		o.Token = func(context.Context) (string, error) { return "x." + claims + ".x", nil }
		d := start(t, o)
		e := s.accept()
		e.incarnation = 5
		e.push(&wire.ServerMessage{Welcome: &wire.Welcome{User: "ann", Stream: 77, Incarnation: 5, TokenExpiresInMs: 3_600_000}})
		over, lasting := state(1, 0, 1, 0, 0, 0), state(2, 0, 1, 0, 0, 0)
		over.SilencedUntil, lasting.SilencedUntil = serverNow.Add(-time.Hour).UnixMicro(), serverNow.Add(time.Hour).UnixMicro()
		e.answerSync(over, lasting)
		d.untilSynced()
		if a, b := d.conversation(room(1)).SilencedUntil, d.conversation(room(2)).SilencedUntil; !a.IsZero() || b.IsZero() {
			t.Errorf("a clock %v ahead: silenced until %v and %v", ahead, a, b)
		}
	}
}
