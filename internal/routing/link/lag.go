package link

import (
	"time"

	"github.com/parleychat/parley/wire"
)

// Fill returns what waits for a session's gateway, as a fraction of HubOptions.PushBytesMax.
func (h *Hub) Fill(session wire.SessionID) float64 {
	p := h.port(session)
	if p == nil {
		return 0
	}
	return float64(p.out.waiting()) / float64(h.options.PushBytesMax)
}

// Lag returns for how long the slowest gateway has been reading the current write to it. It is 0 if nothing waits.
func (h *Hub) Lag() time.Duration {
	var lag time.Duration
	now := time.Now()
	for p := range h.all() {
		lag = max(lag, p.out.lag(now))
	}
	return lag
}

func (o *outlet) lag(now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.busy == 0 || o.ended != nil {
		return 0
	}
	return now.Sub(o.wrote)
}
