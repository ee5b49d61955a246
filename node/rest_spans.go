package node

import (
	"net/http"
	"strings"

	"github.com/parleychat/parley/internal/base/tracing"
)

// tracing adds a span for each REST request to its caller's trace. s may be nil.
func (s *sampler) tracing(api http.Handler) http.Handler {
	if s == nil {
		return api
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parent := r.Header.Get("Traceparent")
		if parent == "" || !isREST(r.URL.Path) {
			api.ServeHTTP(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.Header.Del("Traceparent") // or a shard that the request is passed to would add a second span
		observe(w, r, api, func(q *tracing.Request) {
			if q.Route != otherRoute && q.Status != http.StatusUnauthorized {
				q.Parent, q.State = parent, strings.Join(r.Header.Values("Tracestate"), ",")
				s.exporter.AddRequest(q)
			}
		})
	})
}
