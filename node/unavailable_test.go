package node

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/rest"
)

func TestUnavailableIsAProblem(t *testing.T) {
	starting := &Node{ports: newPorts(quiet())}
	for detail, serve := range map[string]http.HandlerFunc{
		"starting":              starting.routes().ServeHTTP,
		"may have taken effect": func(w http.ResponseWriter, r *http.Request) { answerProxyError(w, r, io.EOF) },
		"being recovered": func(w http.ResponseWriter, r *http.Request) {
			answerProxyError(w, r, checkPlainRefusal(&http.Response{
				StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Content-Type": {"text/plain"}},
				Request: r, Body: io.NopCloser(strings.NewReader("being recovered\n")),
			}))
		},
	} {
		w := httptest.NewRecorder()
		serve(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/badge", http.NoBody))
		var p rest.Problem
		if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || p.Name != "unavailable" || !strings.HasSuffix(p.Detail, detail) {
			t.Errorf("%s: body %s: %v", detail, w.Body, err)
		}
		h := w.Header()
		if w.Code != http.StatusServiceUnavailable || h.Get("Retry-After") == "" || h.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: status %d, headers %v", detail, w.Code, h)
		}
	}
}
