package node

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/base/tracing"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
)

const (
	// otherRoute is the method and route of requests that match no operation, so that callers cannot add series.
	otherRoute = "other"

	// statusClientGone is nginx's status for a request that its client gave up.
	statusClientGone = 499
)

var (
	restResponses = prometheus.CounterOpts{
		Name: "parley_rest_responses_total", Help: "REST API responses by method, route and status. Status 499 means that the client left.",
	}
	restDurations = prometheus.HistogramOpts{
		Name: "parley_rest_request_seconds", Help: "Time to answer a REST API request, by method and route.",
		Buckets: prometheus.ExponentialBuckets(0.002, 2, 14),
	}
)

// restMetrics counts REST requests where they enter a server or cluster. So a request that is passed to
// another shard counts once, and one that finds no leader counts too. The zero value is ready for use.
type restMetrics struct {
	once      sync.Once
	responses *prometheus.CounterVec
	durations *prometheus.HistogramVec
}

func (m *restMetrics) create() {
	m.responses = prometheus.NewCounterVec(restResponses, []string{"method", "route", "status"})
	m.durations = prometheus.NewHistogramVec(restDurations, []string{"method", "route"})
	// Both metrics exist before the first request.
	m.responses.WithLabelValues(otherRoute, otherRoute, "404")
	m.durations.WithLabelValues(otherRoute, otherRoute)
}

func (m *restMetrics) collect(to chan<- prometheus.Metric) {
	m.once.Do(m.create)
	m.responses.Collect(to)
	m.durations.Collect(to)
}

// counting counts the REST requests among those of a handler.
func (m *restMetrics) counting(next http.Handler) http.Handler {
	m.once.Do(m.create)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isREST(r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		observe(w, r, next, func(q *tracing.Request) {
			m.responses.WithLabelValues(q.Method, q.Route, strconv.Itoa(q.Status)).Inc()
			m.durations.WithLabelValues(q.Method, q.Route).Observe(q.To.Sub(q.From).Seconds())
		})
	})
}

func isREST(path string) bool {
	return strings.HasPrefix(path, "/v1/") && !strings.HasPrefix(path, "/v1/dev/") && !strings.HasPrefix(path, media.Path)
}

// observe serves a REST request, and reports its outcome even if the handler aborts.
func observe(w http.ResponseWriter, r *http.Request, next http.Handler, report func(*tracing.Request)) {
	q := tracing.Request{From: time.Now(), Status: http.StatusInternalServerError}
	method, route, _ := strings.Cut(rest.NewRoutes().Pattern(r), " ")
	q.Method, q.Route = cmp.Or(method, otherRoute), cmp.Or(route, otherRoute)
	defer func() {
		if q.Status >= http.StatusInternalServerError && r.Context().Err() != nil {
			q.Status = statusClientGone
		}
		q.To = time.Now()
		report(&q)
	}()
	recorder := statusRecorder{ResponseWriter: w}
	next.ServeHTTP(&recorder, r)
	q.Status = cmp.Or(recorder.status, http.StatusOK)
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusRecorder) WriteHeader(status int) {
	if status >= http.StatusOK && w.status == 0 {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController flush and set deadlines.
func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
