package main

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// A warning or error with the same message is logged at most repeatBurst times per repeatWindow.
const (
	repeatBurst     = 10
	repeatWindow    = 10 * time.Second
	repeatCountsMax = 1024 // distinct messages that are tracked
)

// limitedHandler rate-limits repeated warnings and errors. The next line that passes reports how many were dropped.
type limitedHandler struct {
	slog.Handler
	repeats *repeats
}

type repeats struct {
	mu     sync.Mutex
	counts map[string]repeatCount // by message
}

type repeatCount struct {
	since time.Time
	lines int
}

func limitRepeats(h slog.Handler) limitedHandler {
	return limitedHandler{h, &repeats{counts: make(map[string]repeatCount)}}
}

// Handle implements slog.Handler.
func (h limitedHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		pass, suppressed := h.repeats.add(r.Message, r.Time)
		if !pass {
			return nil
		}
		if suppressed > 0 {
			r = r.Clone()
			r.AddAttrs(slog.Int("suppressed", suppressed))
		}
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h limitedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return limitedHandler{h.Handler.WithAttrs(attrs), h.repeats}
}

// WithGroup implements slog.Handler.
func (h limitedHandler) WithGroup(name string) slog.Handler {
	return limitedHandler{h.Handler.WithGroup(name), h.repeats}
}

func (r *repeats) add(message string, now time.Time) (pass bool, suppressed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, known := r.counts[message]
	if !known && len(r.counts) == repeatCountsMax {
		clear(r.counts)
	}
	if !known || now.Sub(c.since) >= repeatWindow {
		c, suppressed = repeatCount{since: now}, max(c.lines-repeatBurst, 0)
	}
	c.lines++
	r.counts[message] = c
	return c.lines <= repeatBurst, suppressed
}

// unlimitedHandler returns the handler of the default logger without the rate limit.
func unlimitedHandler() slog.Handler {
	h := slog.Default().Handler()
	if limited, ok := h.(limitedHandler); ok {
		return limited.Handler
	}
	return h
}
