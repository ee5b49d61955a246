package main

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
)

func TestTextLogFormat(t *testing.T) {
	var out strings.Builder
	logger := slog.New(newTextHandler(&out, slog.LevelInfo))
	logger.Debug("hidden")
	logger.Info("two words")
	logger.With("process", "gateway-1").Warn("failed", "err", "a\nb", "n", 2)
	got := regexp.MustCompile(`(?m)^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d `).ReplaceAllString(out.String(), "TIME ")
	if want := "TIME INFO two words\nTIME WARN failed process=gateway-1 err=\"a\\nb\" n=2\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
