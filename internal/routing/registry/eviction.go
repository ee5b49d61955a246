package registry

import (
	"context"
	"strings"
	"time"
)

// watchEviction keeps WriterStats.Evicts up to date. Nothing else would notice an evicted entry.
func (w *Writer) watchEviction(ctx context.Context) {
	for pause := retryEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if w.client.Load() != nil {
			w.checkEviction(ctx)
			pause = time.Minute
		}
	}
}

// checkEviction uses INFO, because managed services disable CONFIG. It passes over a server that does not answer or allow that.
func (w *Writer) checkEviction(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	evicts := false
	for _, server := range w.client.Load().Nodes() {
		info, _ := server.Do(ctx, server.B().Info().Section("memory").Build()).ToString()
		has := func(line string) bool { return strings.Contains(info, "\n"+line) }
		evicts = evicts || (has("maxmemory_policy:") && !has("maxmemory_policy:noeviction") && !has("maxmemory:0\r"))
	}
	w.mu.Lock()
	before := w.stats.Evicts
	w.stats.Evicts = evicts
	w.mu.Unlock()
	if evicts && !before {
		w.Logger.Warn("Redis may evict entries of the connection registry, which delays messages; set its maxmemory-policy to noeviction")
	}
}
