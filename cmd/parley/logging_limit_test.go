package main

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRepeatedLogLinesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		h := limitRepeats(slog.NewTextHandler(&out, nil))
		logger := slog.New(h)
		for i := range 100 {
			logger.With("try", i).Error("repeated")
			logger.Info("ordinary")
		}
		logger.Warn("different")
		time.Sleep(repeatWindow)
		logger.Error("repeated")
		for text, want := range map[string]int{"repeated": repeatBurst + 1, "ordinary": 100, "different": 1, "suppressed=90": 1} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("%q was logged %d times, want %d", text, got, want)
			}
		}
		for i := range 2 * repeatCountsMax {
			logger.Warn(strconv.Itoa(i))
		}
		if n := len(h.repeats.counts); n > repeatCountsMax {
			t.Errorf("%d messages are tracked", n)
		}
	})
}
