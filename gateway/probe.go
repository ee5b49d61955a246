package gateway

import (
	"net/http"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// refusalMemory is for how long a refused handshake makes the answer to a probe inconclusive.
const refusalMemory = 30 * time.Second

// asksWhyRefused reports whether an SDK asks by plain HTTP why its handshakes fail, which a browser does not say.
func asksWhyRefused(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Header.Get("Upgrade") == "" && r.URL.Query().Has("probe")
}

// answerProbe answers as to any request without an upgrade, unless this server may be the cause of the failures. The SDK then
// does not blame the network.
func (s *Server) answerProbe(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if origin := r.Header.Get("Origin"); origin != "" && originAllowed(r, s.options.Origins) {
		w.Header().Set("Access-Control-Allow-Origin", origin)
	}
	from := acceptedOf(r)
	overloaded := from != nil && from.listener.overloaded.Raised()
	if overloaded || int64(timing.Now()) < s.refusingUntil.Load() {
		again(http.StatusServiceUnavailable, "server has refused handshakes recently").write(w)
		return
	}
	refuse(http.StatusUpgradeRequired, "WebSocket upgrade is required").with("Upgrade", "websocket").write(w)
}

// noteRefusal remembers a refused origin, which a browser cannot tell from a blocked upgrade. An overload has a close code.
func (s *Server) noteRefusal(no *refusal) {
	if no.status == http.StatusForbidden {
		s.refusingUntil.Store(int64(timing.Now()) + int64(refusalMemory))
	}
}
