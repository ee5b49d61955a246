package node

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestUnusableTracingSettingsOnlyWarn(t *testing.T) {
	for name, value := range map[string]string{"PROTOCOL": "grpc", "ENDPOINT": "collector:4317"} {
		t.Run(name, func(t *testing.T) {
			collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("spans were exported") }))
			t.Cleanup(collector.Close)
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
			t.Setenv("OTEL_EXPORTER_OTLP_"+name, value)
			var log bytes.Buffer
			n := start(t, t.TempDir(), func(c *Config) { c.TraceShare, c.Logger = 1, slog.New(slog.NewTextHandler(&log, nil)) })
			talk(t, n, n)
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
			if text := log.String(); !strings.Contains(text, "tracing is disabled") || !strings.Contains(text, value) {
				t.Errorf("no warning that names %q in:\n%s", value, text)
			}
		})
	}
}

// A message becomes spans, which name the conversation and nobody.
func TestMessagesBecomeSpans(t *testing.T) {
	bodies := make(chan []byte, 16)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		bodies <- b
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	n := start(t, t.TempDir(), func(c *Config) { c.TraceShare = 1 })
	conversation := talk(t, n, n)
	var got []byte
	for giveUp := time.After(late); !bytes.Contains(got, []byte("message")); {
		select {
		case b := <-bodies:
			got = append(got, b...)
		case <-giveUp:
			t.Fatalf("no span of the message: %+v", n.Stats().Spans)
		}
	}
	for _, word := range []string{"socket in", "decode", "admission", "log", "sync", "apply", "fan-out", "socket out", conversation} {
		if !bytes.Contains(got, []byte(word)) {
			t.Errorf("no %q in %q", word, got)
		}
	}
	for _, word := range []string{secret, "\x03ann", "\x03bob"} { // names behind their length: three letters may be in a random id
		if bytes.Contains(got, []byte(word)) {
			t.Errorf("%q is told to the collector", word)
		}
	}
}
