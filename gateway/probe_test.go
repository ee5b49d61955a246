package gateway

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/parleychat/parley/wire"
)

func probeFrom(s *Server, origin string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/ws?probe", nil)
	r.Header.Set("Origin", origin)
	s.ServeHTTP(w, r)
	return w
}

func TestOnlyAllowedOriginsCanReadAProbe(t *testing.T) {
	s, _, _ := newServer(t, Options{Origins: []string{"https://app.example"}})
	for origin, want := range map[string]string{"https://app.example": "https://app.example", "https://other.example": ""} {
		w := probeFrom(s, origin)
		if got := w.Header().Get("Access-Control-Allow-Origin"); w.Code != http.StatusUpgradeRequired || got != want {
			t.Errorf("%s: status %d, allowed origin %q", origin, w.Code, got)
		}
	}
}

func TestProbeAdmitsARefusedOrigin(t *testing.T) {
	s, _, addr := newServer(t, Options{})
	dialRaw(t, addr, handshakeOf("bob", wire.Binary, change("Host", "Host: chat.example\r\nOrigin: https://app.example")))
	if w := probeFrom(s, ""); w.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}
