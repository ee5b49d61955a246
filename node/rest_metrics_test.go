package node

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/base/tracing"
	"github.com/parleychat/parley/internal/test/testenv"
)

// askTraced repeats a request while the server is unavailable, and returns the number of attempts.
func askTraced(t *testing.T, at server, token, what, parent string) (attempts int) {
	t.Helper()
	method, path, _ := strings.Cut(what, " ")
	testenv.Eventually(t, what, func() bool {
		q, err := http.NewRequestWithContext(t.Context(), method, at.URL()+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header = http.Header{"Authorization": {"Bearer " + token}, "Traceparent": {parent}}
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		attempts++
		return r.StatusCode != http.StatusServiceUnavailable
	})
	return attempts
}

func TestRESTIsCountedAndTraced(t *testing.T) {
	for name, open := range map[string]func(*testing.T) monitored{
		"standalone": func(t *testing.T) monitored { return start(t, t.TempDir(), func(c *Config) { c.TraceShare = 0.001 }) },
		"shards": func(t *testing.T) monitored {
			return startShards(t, 1, 2, func(_ int, c *ReplicaConfig) { c.TraceShare = 0.001 }).nodes[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			var exported lockedBuffer
			collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(&exported, r.Body)
			}))
			t.Cleanup(collector.Close)
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
			t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
			p := open(t)
			// In the exported bytes, these IDs are 16 times the letter with the given code, and "PPPPPPPP".
			parent := func(code, flags string) string {
				return "00-" + strings.Repeat(code, 16) + "-5050505050505050-" + flags
			}
			token := func(user string) string {
				_, token := askToken(t, p, "application/json", `{"user":"`+user+`"}`)
				return token
			}
			askTraced(t, p, token("ann"), "GET /v1/badge", parent("41", "00"))
			askTraced(t, p, token("ann"), "GET /v1/badge", "malformed")
			askTraced(t, p, "", "BREW /v1/coffee", parent("41", "01"))
			retried := askTraced(t, p, "", "GET /v1/conversations/00000000-0000-4000-8000-000000000001", parent("42", "01")) > 1
			attempts := 0
			for _, user := range []string{"ann", "bob", "cem", "dan", "eve", "fay"} { // some belong to another shard
				attempts += askTraced(t, p, token(user), "GET /v1/badge", parent("43", "01"))
			}
			askTraced(t, p, token("ann"), "GET /v1/badge", parent("44", "01"))
			for _, series := range []string{
				`{method="GET",route="/v1/badge",status="200"} 9`,
				`{method="GET",route="/v1/conversations/{conversation}",status="401"} 1`,
				`{method="other",route="other",status="404"} 1`,
			} {
				awaitSeries(t, p, "parley_rest_responses_total"+series)
			}
			spansOf := func(letter string) int { return strings.Count(exported.String(), strings.Repeat(letter, 16)) }
			testenv.Eventually(t, "the spans", func() bool { return spansOf("C") >= 6 && spansOf("D") > 0 })
			got := exported.String()
			if spansOf("A") > 0 || (spansOf("B") > 0 && !retried) || spansOf("C") > attempts ||
				!strings.Contains(got, "PPPPPPPP") || !strings.Contains(got, "GET /v1/badge") {
				t.Errorf("want one child span for each sampled and authenticated request, got %q", got)
			}
		})
	}
}

func TestObservedStatus(t *testing.T) {
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx     context.Context
		written []int
		want    int
	}{{t.Context(), nil, 200}, {t.Context(), []int{100, 503}, 503}, {gone, []int{503}, 499}, {gone, []int{201}, 201}} {
		got := 0
		r := httptest.NewRequestWithContext(c.ctx, http.MethodGet, "/v1/badge", nil)
		observe(httptest.NewRecorder(), r, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for _, status := range c.written {
				w.WriteHeader(status)
			}
		}), func(q *tracing.Request) { got = q.Status })
		if got != c.want {
			t.Errorf("%v counts as %d, want %d", c.written, got, c.want)
		}
	}
}
