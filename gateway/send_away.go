package gateway

import (
	"math/rand/v2"
	"time"

	"github.com/parleychat/parley/wire"
)

// SendAway asks up to limit sessions to reconnect, closes them, and returns their number. It is for a gateway
// that has lost its backend: unlike Drain, it waits for no replies, and the gateway goes on accepting sessions.
func (s *Server) SendAway(limit int) (count int) {
	for c := range s.registry.all() {
		if count >= limit {
			break
		}
		if c.ending.Load() {
			continue
		}
		delay := reconnectAfter + rand.N(time.Second)
		c.answer(&wire.ServerMessage{GoingAway: &wire.GoingAway{RetryAfterMs: uint32(delay.Milliseconds())}})
		c.end(wire.CloseGoingAway, "this server cannot reach the store")
		count++
	}
	s.Flush()
	return count
}
