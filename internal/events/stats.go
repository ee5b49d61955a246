package events

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Stats describe the outbox and its consumers.
type Stats struct {
	Enabled   bool
	Bytes     int64 // of the outbox's files
	BytesMax  int64
	Consumers []ConsumerStats
}

// ConsumerStats describe a consumer. The counters start at 0 with the process.
type ConsumerStats struct {
	Name    string
	Tenants []parley.TenantID // of its filter
	Cursor  string            // after the last event that it has processed

	Lag     time.Duration // the age of its oldest pending event, less its Delay
	Backlog int64         // bytes of the outbox files and blocks that it has not finished

	Published, Failures, Gaps uint64
	Suspended                 bool   // see ErrGone
	Error                     string // of the last attempt, if that failed
}

// Stats returns the current values.
func (h *Hub) Stats() Stats {
	spans, state, now := h.files.Spans(), h.outbox.State(), h.opts.Now()
	all := Stats{Enabled: h.on.Load(), Bytes: diskBytes(spans), BytesMax: h.opts.BacklogMax}
	for _, r := range h.runners {
		r.mu.Lock()
		s, position, oldest := r.stats, r.position, r.oldest
		r.mu.Unlock()
		s.Name, s.Tenants, s.Cursor = r.Name, r.Tenants, cursorAt(&state, position)
		for _, span := range spans {
			if chat.Position(span.Last) > position {
				s.Backlog += span.Bytes
			}
		}
		if oldest != 0 && s.Backlog > 0 {
			s.Lag = max(now.Sub(time.UnixMicro(oldest))-r.Delay, 0)
		}
		all.Consumers = append(all.Consumers, s)
	}
	return all
}

// Failing returns the names of the consumers whose last attempt has failed. Unlike Stats, it never waits for the disk.
func (h *Hub) Failing() (names []string) {
	for _, r := range h.runners {
		r.mu.Lock()
		if r.stats.Error != "" {
			names = append(names, r.Name)
		}
		r.mu.Unlock()
	}
	return names
}
