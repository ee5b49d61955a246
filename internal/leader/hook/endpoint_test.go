package hook

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/webhook"
)

func serve(t *testing.T, o Options, h http.HandlerFunc) *Endpoint {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	var err error
	o.Signer, err = webhook.ParseSecrets([]byte("whsec_" + strings.Repeat("c2VjcmV0", 5)))
	if err != nil {
		t.Fatal(err)
	}
	o.URL = s.URL + "/?token=hunter2"
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	e := NewEndpoint(o)
	t.Cleanup(e.Close)
	return e
}

func hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func TestResponses(t *testing.T) {
	for _, c := range []struct {
		status       int
		body         string
		closed, open error
		reason       string
	}{
		{200, `{"allow":true,"reason":7}`, nil, nil, ""},
		{201, "\ufeff" + `{"allow":true}` + "\r\n", nil, nil, ""},
		{200, `{"allow":false}`, parley.Rejected, parley.Rejected, "rejected"},
		{200, `{"allow":false,"reason":["x"]}`, parley.Rejected, parley.Rejected, "rejected"},
		{200, `{"allow":false,"reason":"a\nb\u001b"}`, parley.Rejected, parley.Rejected, "a b"},
		{200, `{"allow":false,"reason":"` + strings.Repeat("€", 200) + `"}`, parley.Rejected, parley.Rejected, strings.Repeat("€", 170)},
		{200, `{"allow":false,"reason":"` + strings.Repeat("x", responseMax) + `"}`, parley.Unavailable, parley.Unavailable, ""},
		{200, `{}`, parley.Unavailable, nil, ""},
		{200, `{"allow":"true"}`, parley.Unavailable, nil, ""},
		{200, `{"allow":true}x`, parley.Unavailable, nil, ""},
		{204, ``, parley.Unavailable, nil, ""},
		{307, `{"allow":true}`, parley.Unavailable, nil, ""},
		{500, `{"allow":true}`, parley.Unavailable, nil, ""},
		{400, ``, parley.Unavailable, parley.Unavailable, ""},
		{403, `{"allow":true}`, parley.Unavailable, parley.Unavailable, ""},
		{200, `{"allow":false,"allow":true}`, parley.Rejected, parley.Rejected, "rejected"},
		{200, `{"allow":true,"Allow":false,"allow":true}`, parley.Rejected, parley.Rejected, "rejected"},
		{200, `{"allow":false,"reason":"no "casino""}`, parley.Rejected, parley.Rejected, "no"},
		{200, `{"allow":true,"details":{"allow":false},"score":1e999}`, nil, nil, ""},
		{403, `{"allow":false,"reason":"spam"}`, parley.Rejected, parley.Rejected, "spam"},
		{422, `{"allow":false}`, parley.Rejected, parley.Rejected, "rejected"},
		{401, `{"allow":false}`, parley.Unavailable, parley.Unavailable, ""},
		{500, `{"allow":false}`, parley.Unavailable, parley.Unavailable, ""},
		{429, `{"allow":false}`, parley.Overloaded, parley.Overloaded, ""},
		{413, ``, parley.TooLarge, parley.TooLarge, ""},
		{429, ``, parley.Overloaded, parley.Overloaded, ""},
	} {
		for open, want := range map[bool]error{false: c.closed, true: c.open} {
			e := serve(t, Options{Timeout: time.Minute, FailOpen: open}, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, c.body)
			})
			if err := e.ask(t.Context(), time.Now(), "id", nil); !errors.Is(err, want) || (c.reason != "" && err.Error() != c.reason) {
				t.Errorf("%d %.40s, fail open %v: got %v, want %v %q", c.status, c.body, open, err, want, c.reason)
			}
		}
	}
}

func TestTimeout(t *testing.T) {
	for open, want := range map[bool]error{false: parley.Unavailable, true: nil} {
		var log bytes.Buffer
		e := serve(t, Options{Timeout: 50 * time.Millisecond, FailOpen: open, Logger: slog.New(slog.NewTextHandler(&log, nil))}, hang)
		err := errBusy
		for tries := 0; errors.Is(err, parley.Overloaded) && tries < 100; tries++ { // a stalled machine counts as time in the queue
			err = e.ask(t.Context(), time.Now(), "id", nil)
		}
		if !errors.Is(err, want) || e.failed.Load() != 1 {
			t.Errorf("fail open %v: got %v and %d failures", open, err, e.failed.Load())
		}
		if text := log.String(); !strings.Contains(text, "moderation hook failed") || strings.Contains(text, "hunter2") {
			t.Errorf("the log is %q", text)
		}
	}
}

func TestSendersCannotMakeItFailOpen(t *testing.T) {
	e := serve(t, Options{Timeout: time.Minute, FailOpen: true}, hang)
	for _, waited := range []time.Duration{time.Minute - 20*time.Millisecond, time.Hour} {
		if err := e.ask(t.Context(), time.Now().Add(-waited), "id", nil); !errors.Is(err, parley.Overloaded) {
			t.Errorf("after %v in the queue: %v", waited, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(10*time.Millisecond, cancel)
	if e.ask(ctx, time.Now(), "id", nil) == nil {
		t.Error("a cancelled request was allowed")
	}
	for range callsMax {
		e.calls <- struct{}{}
	}
	if err := e.ask(t.Context(), time.Now().Add(-10*time.Second), "id", nil); !errors.Is(err, parley.Overloaded) {
		t.Errorf("at the limit of calls: %v", err)
	}
	if n := e.failed.Load(); n != 0 {
		t.Errorf("%d failures were counted against the endpoint", n)
	}
}
