package gateway

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// line lets handshakes to the backend in the order in which they came, a bounded
// number at once. So a storm of them takes as long as the machine needs, and no
// client is sent away to come back for nothing.
type line struct {
	places     chan struct{}
	waitingMax int64
	waiting    atomic.Int64

	// Without a successful login for stalledAfter, the backend is stalled and not short of CPU. Holding back new
	// connections would then only delay those that want something else.
	stalledAfter time.Duration
	succeeded    atomic.Int64 // the last time, as timing.Now has it
}

func newLine(places, waitingMax int) *line {
	return &line{places: make(chan struct{}, places), waitingMax: int64(waitingMax), stalledAfter: time.Second}
}

// enter waits for a place, which leave gives back. It is false if too many wait
// already, or ctx ends first. While c waits, its listener admits fewer connections; c may be nil.
func (l *line) enter(ctx context.Context, c *accepted) bool {
	select {
	case l.places <- struct{}{}:
		return true
	default:
	}
	defer l.waiting.Add(-1)
	if l.waiting.Add(1) > l.waitingMax {
		return false
	}
	if timing.Now()-time.Duration(l.succeeded.Load()) < l.stalledAfter {
		c.setBusy(true)
		defer c.setBusy(false)
		defer time.AfterFunc(l.stalledAfter, func() { c.setBusy(false) }).Stop()
	}
	select {
	case l.places <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (l *line) leave() { <-l.places }
