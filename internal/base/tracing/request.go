package tracing

import (
	"context"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Request is an HTTP request that has been answered.
type Request struct {
	Parent, State string // the headers traceparent and tracestate
	Method        string
	Route         string // the path's template, which names no user
	Status        int
	From, To      time.Time
}

// AddRequest adds a server span to the caller's trace, unless r.Parent is invalid. It never waits.
// Callers choose which requests are traced, so these spans get only half of the queue.
func (e *Exporter) AddRequest(r *Request) {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": r.Parent, "tracestate": r.State})
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return
	}
	_, span := e.tracer.Start(ctx, r.Method+" "+r.Route, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(r.From),
		trace.WithAttributes(attribute.String("http.request.method", r.Method), attribute.String("http.route", r.Route),
			attribute.Int("http.response.status_code", r.Status)))
	if !span.IsRecording() {
		return
	}
	if r.Status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.added-e.collector.sent.Load()-e.collector.failed.Load() >= e.waitingMax/2 {
		e.dropped.Add(1) // only End would queue the span
		return
	}
	e.added++
	span.End(trace.WithTimestamp(r.To))
}
