package node

import (
	"net/http"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/media"
)

// allowOrigins lets pages from the given origins call the REST API. It never allows
// cookies, because the API uses only bearer tokens. Files allow every origin themselves,
// and development tokens stay out of reach of other sites.
func allowOrigins(origins []string, next http.Handler) http.Handler {
	if len(origins) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, origin, h := r.URL.Path, r.Header.Get("Origin"), w.Header()
		if !strings.HasPrefix(path, "/v1/") || strings.HasPrefix(path, media.Path) || strings.HasPrefix(path, "/v1/dev/") {
			next.ServeHTTP(w, r)
			return
		}
		h.Add("Vary", "Origin")
		if origin == "" || !slices.ContainsFunc(origins, func(o string) bool { return o == "*" || strings.EqualFold(o, origin) }) {
			next.ServeHTTP(w, r)
			return
		}
		h.Set("Access-Control-Allow-Origin", origin)
		if r.Method != http.MethodOptions {
			h.Set("Access-Control-Expose-Headers", "Retry-After, WWW-Authenticate")
			next.ServeHTTP(w, r)
			return
		}
		h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE")
		h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key, Parley-Tenant, traceparent, tracestate")
		h.Set("Access-Control-Max-Age", "600")
		w.WriteHeader(http.StatusNoContent)
	})
}
