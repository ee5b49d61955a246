package main

import (
	"runtime"
	"testing"
	"time"
)

func TestReleasePolicy(t *testing.T) {
	now := processUsage{at: time.Unix(1, 0), cpu: time.Hour, allocated: 1 << 30}
	policy := releasePolicy{previous: now, allocated: now.allocated}
	for _, step := range []struct {
		name                 string
		after, cpu           time.Duration
		allocated, scannable uint64
		want                 bool
	}{
		{"idle after the start", idleWindow, 0, burstMin - 1, 0, false},
		{"busy", idleWindow, idleCPU + 1, burstMin, 0, false},
		{"idle after a burst", idleWindow, idleCPU, 0, 0, true},
		{"another burst too soon", releasePause - 1, 0, burstMin, 0, false},
		{"after the pause", idleWindow, 0, 0, 0, true},
		{"no burst since", releasePause, 0, 0, 0, false},
		{"a burst that is small for the heap", idleWindow, 0, burstMin, releaseScanMax, false},
		{"a large heap", idleWindow, 0, 4 * releaseScanMax, releaseScanMax + 1, false},
		{"the largest heap", idleWindow, 0, 0, releaseScanMax, true},
	} {
		now = processUsage{now.at.Add(step.after), now.cpu + step.cpu, now.allocated + step.allocated, step.scannable}
		if got := policy.due(now); got != step.want {
			t.Fatalf("%s: due = %v, want %v", step.name, got, step.want)
		}
	}
}

func TestReadProcessUsage(t *testing.T) {
	before := readProcessUsage()
	runtime.KeepAlive(make([]byte, burstMin))
	runtime.GC()
	after := readProcessUsage()
	if after.allocated-before.allocated < burstMin || after.scannable == 0 || after.cpu == 0 {
		t.Fatalf("allocating %d bytes changed the usage from %+v to %+v", burstMin, before, after)
	}
}
