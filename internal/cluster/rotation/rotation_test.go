package rotation

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

var quiet = slog.New(slog.DiscardHandler)

func check(b *Balancer, target string, count int, every time.Duration) {
	for range count {
		time.Sleep(every)
		b.Passed(httptest.NewRequest(http.MethodGet, target, nil))
	}
}

func TestLeaveWaitsOnlyForABalancer(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		query            string
		checks           int
		every, ago, want time.Duration
		cause            error
	}{
		"no checks":           {},
		"a start script":      {checks: 1},
		"a burst":             {checks: 20, every: s / 100},
		"not a balancer":      {query: "?once", checks: 5, every: s},
		"checks have stopped": {checks: 5, every: s, ago: 6 * s},
		"Ctrl-C":              {checks: 5, every: s, cause: ErrInterrupted},
		"every second":        {checks: 2, every: s, want: 5 * s},
		"many balancers":      {checks: 50, every: s / 10, want: 5 * s},
		"every two seconds":   {checks: 5, every: 2 * s, ago: s, want: 8 * s},
		"beyond the limit":    {checks: 5, every: 30 * s, ago: 29 * s, want: 10 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b Balancer
			check(&b, "/readyz"+c.query, c.checks, c.every)
			time.Sleep(c.ago)
			ctx, stop := context.WithCancelCause(t.Context())
			stop(c.cause)
			began := time.Now()
			b.Leave(ctx, 10*s, quiet)
			if got := time.Since(began); got != c.want || b.Leaving() != (c.want > 0) {
				t.Errorf("%s: waited %v, want %v; leaving is %v", name, got, c.want, b.Leaving())
			}
		})
	}
}

func TestLeaveFinishesRequests(t *testing.T) {
	for takes, want := range map[time.Duration]time.Duration{9 * time.Second: 10 * time.Second, time.Hour: noticeMin + requestsWait} {
		synctest.Test(t, func(t *testing.T) {
			var b Balancer
			check(&b, "/readyz", 3, time.Second)
			began, left, w := time.Now(), make(chan time.Duration, 1), httptest.NewRecorder()
			go func() {
				b.Leave(t.Context(), time.Minute, quiet)
				left <- time.Since(began).Round(time.Second)
			}()
			time.Sleep(time.Second)
			slow := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(takes) })
			b.Track(slow).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
			if got := <-left; got != want || w.Header().Get("Connection") != "close" {
				t.Errorf("left after %v, want %v; headers %v", got, want, w.Header())
			}
		})
	}
}

func TestEvacuate(t *testing.T) {
	for name, c := range map[string]struct {
		reach                 Reach
		checks, seconds, want int
	}{
		"connected":                  {Connected, 3, 60, 0},
		"a short cut":                {Silent, 3, 3, 0},
		"cut off":                    {Silent, 3, 5, 2000},
		"cut off without a balancer": {Silent, 0, 5, 2000},
		"closed":                     {Closed, 3, 5, 2000},
		"closed without a balancer":  {Closed, 0, 60, 0},
		"the nodes restart":          {Stopped, 3, 6, 0},
		"stopped":                    {Stopped, 3, 9, 3000},
		"stopped without a balancer": {Stopped, 0, 60, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b Balancer
			check(&b, "/readyz", c.checks, time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			from, sent := time.Now().Add(time.Second), 0
			b.Evacuate(ctx, func() Reach {
				if since := time.Since(from); since > 0 && since <= time.Duration(c.seconds)*time.Second {
					return c.reach
				}
				return Connected
			}, func(limit int) int { sent += limit; return limit }, quiet)
			if sent != c.want {
				t.Errorf("%s: %d sessions were sent away, want %d", name, sent, c.want)
			}
		})
	}
}
