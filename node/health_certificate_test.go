package node

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/routing/link"
)

func TestExpiredCertificateDegrades(t *testing.T) {
	now := time.Now()
	for expires, want := range map[time.Time]string{{}: "ok", now.Add(time.Hour): "ok", now.Add(-time.Hour): "degraded"} {
		if got := because(expiryReasons(expires)...).Status; got != want {
			t.Errorf("a certificate that expires at %v: %s, want %s", expires, got, want)
		}
	}
}

func TestExpiredCertificateHidesNoUnreadyStore(t *testing.T) {
	n := &Node{shardLeader: shardLeader{hub: new(link.Hub)}}
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz", http.NoBody)
	r.Header.Set(expiredHeader, "1")
	n.ready(w, r)
	if status, codes := told(t, w.Body.String()); status != "unready" || !slices.Equal(codes, []string{"starting", "certificate_expired"}) {
		t.Error(status, codes)
	}
}
