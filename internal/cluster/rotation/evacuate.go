package rotation

import (
	"context"
	"log/slog"
	"time"
)

// Reach says how much of its cluster a process reaches.
type Reach int

const (
	// Connected means a leader or a majority of some shard. No other process would serve its clients better.
	Connected Reach = iota
	// Silent means neither, and that nodes have stopped answering: the process is probably cut off.
	Silent
	// Closed means neither, and that connections have ended without notice: a firewall rejects them, or the nodes have crashed.
	Closed
	// Stopped means neither, and that the nodes were shut down.
	Stopped
)

const (
	lookEvery = 250 * time.Millisecond
	// perLook makes 1,000 sessions a second, the rate of reconnects after a graceful shutdown.
	perLook = 250
	// cutOffWait lets the balancer remove the process first, so that its clients do not come back.
	cutOffWait = 3 * time.Second
	// restartWait also lets the nodes restart.
	restartWait = 6 * time.Second
)

// Evacuate sends sessions away while the process is not Connected, until ctx ends. sendAway ends up to the given
// number, and returns how many it has ended. Without a balancer, they leave only a Silent process.
func (b *Balancer) Evacuate(ctx context.Context, reach func() Reach, sendAway func(int) int, logger *slog.Logger) {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	var lost time.Duration // counted in ticks, so that a pause of this process adds nothing
	var balanced, logged bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		now := reach()
		if now == Connected {
			lost, balanced, logged = 0, b.notice() > 0, false
			continue
		}
		lost += lookEvery
		wait := cutOffWait
		if now == Stopped {
			wait = restartWait
		}
		due := lost > wait && (balanced || now == Silent)
		if due && sendAway(perLook) > 0 && !logged {
			logged = true
			logger.Warn("cannot reach a leader or a majority of any shard; asking clients to reconnect elsewhere")
		}
	}
}
