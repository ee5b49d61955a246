package node

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/engine"
)

func TestDiskReasons(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		name   string
		h      engine.Health
		slow   time.Duration
		status string
		codes  []string
		ready  int
	}{
		{"well", engine.Health{Writing: s - 1, SlowestSync: s - 1}, s, "ok", nil, http.StatusOK},
		{"a write takes long", engine.Health{Writing: s}, s, "degraded", []string{"disk_slow"}, http.StatusOK},
		{"writes took long", engine.Health{SlowestSync: s}, s, "degraded", []string{"disk_slow"}, http.StatusOK},
		{"a write hangs", engine.Health{Writing: 4 * s, SlowestSync: 5 * s}, s, "unready", []string{"disk_hangs"}, http.StatusServiceUnavailable},
		{"slow is asked to be later than hanging", engine.Health{Writing: 5 * s}, 6 * s, "ok", nil, http.StatusOK},
		{"and is", engine.Health{Writing: 6 * s}, 6 * s, "unready", []string{"disk_hangs"}, http.StatusServiceUnavailable},
		{"full", engine.Health{ReadOnly: true}, s, "degraded", []string{"disk_full"}, http.StatusOK},
		{"full and slow", engine.Health{ReadOnly: true, SlowestSync: s}, s, "degraded", []string{"disk_slow", "disk_full"}, http.StatusOK},
		{"full and hanging", engine.Health{ReadOnly: true, Writing: time.Hour}, s, "unready", []string{"disk_hangs", "disk_full"}, http.StatusServiceUnavailable},
	} {
		w := httptest.NewRecorder()
		because(diskReasons(c.h, c.slow)...).answer(w, http.StatusServiceUnavailable)
		status, codes := told(t, w.Body.String())
		if status != c.status || !slices.Equal(codes, c.codes) || w.Code != c.ready {
			t.Errorf("%s: %d %s %v, want %d %s %v", c.name, w.Code, status, codes, c.ready, c.status, c.codes)
		}
	}
}

// told reads what /healthz or /readyz answered.
func told(t *testing.T, body string) (status string, codes []string) {
	t.Helper()
	var h struct {
		Status  string
		Reasons []struct{ Code, Message string }
	}
	if err := json.Unmarshal([]byte(body), &h); err != nil || h.Reasons == nil {
		t.Fatalf("%q: %v", body, err)
	}
	for _, r := range h.Reasons {
		if r.Message == "" {
			t.Errorf("%s is told without a word", r.Code)
		}
		codes = append(codes, r.Code)
	}
	return h.Status, codes
}

// A node that is replaying says so to whoever asks for its health, and serves
// nothing else yet.
func TestStarting(t *testing.T) {
	n := &Node{ports: newPorts(quiet())}
	h := n.routes()
	for path, want := range map[string]int{"/healthz": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if status, codes := told(t, w.Body.String()); w.Code != want || status != "unready" || !slices.Equal(codes, []string{"starting"}) {
			t.Errorf("%s: %d %s %v", path, w.Code, status, codes)
		}
	}
	w := httptest.NewRecorder()
	if h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil)); w.Code != http.StatusServiceUnavailable {
		t.Errorf("/: %d", w.Code)
	}
}
