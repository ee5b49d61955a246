// Package tracing tells a collector, by OpenTelemetry's protocol over HTTP, how messages
// spent their time.
//
//	if tracing.Wanted() {
//		e, err := tracing.Open()
//		e.Add(&tracing.Message{…}) // one trace, with a span for each stage
//		err = e.Close()
//	}
//
// Where to send them, and how, is said by the variables that OpenTelemetry has for it. A
// collector that is slow or away costs spans, which are counted, and nothing else.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Message is the way of one message, of which nothing is told but ids and times.
type Message struct {
	Tenant       uint32
	Conversation string
	Seq          uint64
	Sessions     int     // that it was written to, as far as is known
	Stages       []Stage // in their order; at least one
}

// Stage is a part of the way.
type Stage struct {
	Name     string
	From, To time.Time
}

// Stats are counts since Open.
type Stats struct {
	Sent    uint64 // spans that the collector took
	Failed  uint64 // spans that it did not take; they are not sent again
	Dropped uint64 // messages and requests that became no spans, because too many spans waited
}

// Exporter sends spans. Its methods may be called from any goroutine.
type Exporter struct {
	collector *collector
	provider  *sdk.TracerProvider
	tracer    trace.Tracer

	waitingMax uint64 // spans that may wait for the collector
	dropped    atomic.Uint64

	mu    sync.Mutex // guards below
	added uint64     // spans
}

// Wanted reports whether the environment names a collector.
func Wanted() bool {
	return !strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") && !strings.EqualFold(os.Getenv("OTEL_TRACES_EXPORTER"), "none") &&
		setting("ENDPOINT") != ""
}

// Open begins to send. It does not ask whether the collector is there.
func Open() (*Exporter, error) {
	c, err := newCollector()
	if err != nil {
		return nil, fmt.Errorf("spans: %w", err)
	}
	ctx := context.Background()
	exporter, err := otlptrace.New(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("spans: %w", err)
	}
	who, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", "parley")), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil && !errors.Is(err, resource.ErrPartialResource) {
		return nil, fmt.Errorf("spans: %w", err)
	}
	e := &Exporter{collector: c, waitingMax: sdk.DefaultMaxQueueSize}
	if n, err := strconv.ParseUint(os.Getenv("OTEL_BSP_MAX_QUEUE_SIZE"), 10, 32); err == nil && n > 0 {
		e.waitingMax = n
	}
	e.provider = sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(who))
	e.tracer = e.provider.Tracer("github.com/parleychat/parley")
	return e, nil
}

// Add makes a span of a message, and below it one of each stage. It never waits: where
// too many spans do, the message is dropped.
func (e *Exporter) Add(m *Message) {
	e.mu.Lock()
	defer e.mu.Unlock()
	need := uint64(len(m.Stages) + 1)
	if e.added-e.collector.sent.Load()-e.collector.failed.Load()+need > e.waitingMax { // else the library would drop some, and not say so
		e.dropped.Add(1)
		return
	}
	last := m.Stages[0].To
	for _, s := range m.Stages {
		if s.To.After(last) {
			last = s.To
		}
	}
	ctx, whole := e.tracer.Start(context.Background(), "message", trace.WithTimestamp(m.Stages[0].From), trace.WithAttributes(
		attribute.Int64("parley.tenant", int64(m.Tenant)), attribute.String("parley.conversation", m.Conversation),
		attribute.Int64("parley.seq", int64(m.Seq)), attribute.Int("parley.sessions", m.Sessions)))
	if !whole.IsRecording() { // OTEL_TRACES_SAMPLER left it out
		return
	}
	for _, s := range m.Stages {
		_, part := e.tracer.Start(ctx, s.Name, trace.WithTimestamp(s.From))
		part.End(trace.WithTimestamp(s.To))
	}
	whole.End(trace.WithTimestamp(last))
	e.added += need
}

// Stats returns the counts so far.
func (e *Exporter) Stats() Stats {
	return Stats{Sent: e.collector.sent.Load(), Failed: e.collector.failed.Load(), Dropped: e.dropped.Load()}
}

// closeTimeout is how long the collector may take for what waits at the end.
const closeTimeout = 3 * time.Second

// Close sends what waits, if the collector takes it soon.
func (e *Exporter) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return e.provider.Shutdown(ctx)
}
