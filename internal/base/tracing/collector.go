package tracing

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// collector is where spans go: the client of an otlptrace.Exporter. The library's own
// brings gRPC with it, whatever protocol is spoken.
type collector struct {
	url     string
	headers http.Header
	gzip    bool
	client  *http.Client

	sent, failed atomic.Uint64 // spans
}

// setting is a variable of the exporter: that for traces, or that for everything.
func setting(name string) string {
	return cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name))
}

func newCollector() (*collector, error) {
	c := &collector{url: os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"), headers: http.Header{}}
	if c.url == "" {
		c.url = strings.TrimRight(setting("ENDPOINT"), "/") + "/v1/traces"
	}
	if u, err := url.Parse(c.url); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("invalid collector address %q: expected http://HOST:PORT", c.url)
	}
	if p := setting("PROTOCOL"); p != "" && p != "http/protobuf" {
		return nil, fmt.Errorf("unsupported protocol %q: use http/protobuf", p)
	}
	if p := setting("COMPRESSION"); p != "" && p != "none" && p != "gzip" {
		return nil, fmt.Errorf("unsupported compression %q: use gzip or none", p)
	}
	c.gzip = setting("COMPRESSION") == "gzip"
	for pair := range strings.SplitSeq(setting("HEADERS"), ",") {
		name, value, ok := strings.Cut(pair, "=")
		text, err := url.PathUnescape(strings.TrimSpace(value))
		if name = strings.TrimSpace(name); ok && name != "" && err == nil {
			c.headers.Set(name, text)
		}
	}
	timeout := 10 * time.Second
	if ms, err := strconv.Atoi(setting("TIMEOUT")); err == nil && ms > 0 {
		timeout = time.Duration(ms) * time.Millisecond
	}
	transport, err := transport()
	c.client = &http.Client{Timeout: timeout, Transport: transport}
	return c, err
}

// transport trusts the authorities of the machine, or those of a file.
func transport() (*http.Transport, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	file := setting("CERTIFICATE")
	if file == "" {
		return t, nil
	}
	roots, err := textfile.CertPool(file)
	if err != nil {
		return nil, err
	}
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	return t, nil
}

// Start implements otlptrace.Client.
func (*collector) Start(context.Context) error { return nil }

// Stop implements otlptrace.Client.
func (c *collector) Stop(context.Context) error {
	c.client.CloseIdleConnections()
	return nil
}

// UploadTraces implements otlptrace.Client.
func (c *collector) UploadTraces(ctx context.Context, of []*tracepb.ResourceSpans) error {
	spans := uint64(0)
	for _, r := range of {
		for _, s := range r.ScopeSpans {
			spans += uint64(len(s.Spans))
		}
	}
	err := c.post(ctx, of)
	if err != nil {
		c.failed.Add(spans)
		return err
	}
	c.sent.Add(spans)
	return nil
}

func (c *collector) post(ctx context.Context, of []*tracepb.ResourceSpans) error {
	// The request of the protocol has the one field of TracesData, and so the same bytes.
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: of})
	if err != nil {
		return err
	}
	if c.gzip {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(body) // memory takes all
		_ = w.Close()
		body = packed.Bytes()
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Header = c.headers.Clone()
	q.Header.Set("Content-Type", "application/x-protobuf")
	if c.gzip {
		q.Header.Set("Content-Encoding", "gzip")
	}
	r, err := c.client.Do(q)
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, 64<<10)) // so that the connection is used again
	if r.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %s", c.url, r.Status)
	}
	return nil
}
