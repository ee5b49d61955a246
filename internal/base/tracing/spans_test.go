package tracing

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// receiver is a collector.
type receiver struct {
	*httptest.Server
	mu     sync.Mutex // guards below
	paths  []string
	header http.Header
	spans  map[string]*tracepb.Span
	who    string // service.name
}

func newReceiver(t *testing.T, status int) *receiver {
	r := &receiver{spans: make(map[string]*tracepb.Span)}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body := io.Reader(q.Body)
		if q.Header.Get("Content-Encoding") == "gzip" {
			var err error
			if body, err = gzip.NewReader(q.Body); err != nil {
				t.Error(err)
				return
			}
		}
		b, err := io.ReadAll(body)
		var data tracepb.TracesData
		if err == nil {
			err = proto.Unmarshal(b, &data)
		}
		if err != nil || q.Header.Get("Content-Type") != "application/x-protobuf" {
			t.Errorf("%v, of type %q", err, q.Header.Get("Content-Type"))
		}
		r.take(q, &data)
		w.WriteHeader(status)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) take(q *http.Request, data *tracepb.TracesData) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.paths, r.header = append(r.paths, q.URL.Path), q.Header
	for _, of := range data.ResourceSpans {
		for _, a := range of.Resource.Attributes {
			if a.Key == "service.name" {
				r.who = a.Value.GetStringValue()
			}
		}
		for _, scope := range of.ScopeSpans {
			for _, s := range scope.Spans {
				r.spans[s.Name] = s
			}
		}
	}
}

func open(t *testing.T, variables map[string]string) *Exporter {
	t.Helper()
	for name, value := range variables {
		t.Setenv("OTEL_"+name, value)
	}
	if !Wanted() {
		t.Fatal("nobody wants spans")
	}
	e, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

var noon = time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)

func message(seq uint64) *Message {
	return &Message{Conversation: "0190", Seq: seq, Sessions: 2, Stages: []Stage{
		{"log", noon, noon.Add(time.Millisecond)}, {"sync", noon.Add(time.Millisecond), noon.Add(3 * time.Millisecond)},
	}}
}

// A message is one trace: a span with the stages below it, as long as all of them.
func TestMessageBecomesSpans(t *testing.T) {
	r := newReceiver(t, http.StatusOK)
	e := open(t, map[string]string{
		"EXPORTER_OTLP_ENDPOINT": r.URL, "EXPORTER_OTLP_HEADERS": "x-key=a%20b, x-other=c", "EXPORTER_OTLP_COMPRESSION": "gzip", "SERVICE_NAME": "chat",
	})
	e.Add(message(7))
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	if got := e.Stats(); got != (Stats{Sent: 3}) {
		t.Errorf("%+v", got)
	}
	if r.paths[0] != "/v1/traces" || r.header.Get("X-Key") != "a b" || r.header.Get("X-Other") != "c" || r.who != "chat" {
		t.Errorf("asked %v of %q with %v", r.paths, r.who, r.header)
	}
	whole, log, sync := r.spans["message"], r.spans["log"], r.spans["sync"]
	if whole == nil || log == nil || sync == nil || string(log.ParentSpanId) != string(whole.SpanId) || string(sync.TraceId) != string(whole.TraceId) {
		t.Fatalf("spans: %v", r.spans)
	}
	at := func(d time.Duration) uint64 { return uint64(noon.Add(d).UnixNano()) }
	if whole.StartTimeUnixNano != at(0) || whole.EndTimeUnixNano != at(3*time.Millisecond) || sync.StartTimeUnixNano != at(time.Millisecond) {
		t.Errorf("times: %v", r.spans)
	}
	attributes := make(map[string]string)
	for _, a := range whole.Attributes {
		attributes[a.Key] = a.Value.String()
	}
	if len(attributes) != 4 || whole.Attributes[1].Value.GetStringValue() != "0190" || whole.Attributes[2].Value.GetIntValue() != 7 {
		t.Errorf("attributes: %v", attributes)
	}
}

// Spans that the collector refuses are counted, and so are messages for whose spans there
// is no room.
func TestLostSpansAreCounted(t *testing.T) {
	r := newReceiver(t, http.StatusServiceUnavailable)
	e := open(t, map[string]string{"EXPORTER_OTLP_TRACES_ENDPOINT": r.URL + "/here", "BSP_MAX_QUEUE_SIZE": "8", "BSP_SCHEDULE_DELAY": "60000"})
	for seq := range uint64(5) {
		e.Add(message(seq + 1))
	}
	_ = e.Close()
	if got := e.Stats(); got != (Stats{Failed: 6, Dropped: 3}) {
		t.Errorf("%+v", got)
	}
	if r.paths[0] != "/here" {
		t.Errorf("asked %v", r.paths)
	}
}

func TestBadSettings(t *testing.T) {
	if Wanted() {
		t.Error("spans are wanted where no collector is named")
	}
	for name, value := range map[string]string{
		"ENDPOINT": "collector:4318", "PROTOCOL": "grpc", "COMPRESSION": "zstd", "CERTIFICATE": "/nowhere",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
			t.Setenv("OTEL_EXPORTER_OTLP_"+name, value)
			if e, err := Open(); err == nil {
				_ = e.Close()
				t.Errorf("%s=%s is taken", name, value)
			}
		})
	}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
	t.Setenv("OTEL_SDK_DISABLED", "true")
	if Wanted() {
		t.Error("spans are wanted, and switched off")
	}
}
