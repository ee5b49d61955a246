package main

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"
)

// Go collects garbage when the heap has grown, and keeps enough free pages to grow that far
// again. After a burst, such as all clients reconnecting, an idle process would keep both.
const (
	// idleWindow is how long the process must have used at most idleCPU. The heartbeats of 10,000
	// idle connections alone take up to a twentieth of a core.
	idleWindow = 3 * time.Second
	idleCPU    = idleWindow / 5

	// burstMin is the least allocation since the last release that is worth another.
	burstMin = 16 << 20

	// releaseScanMax excludes heaps that take long to collect, because load can return meanwhile.
	releaseScanMax = 256 << 20

	// releasePause is the shortest time between two releases.
	releasePause = 5 * time.Minute
)

// processUsage is a sample of the process's CPU and heap counters.
type processUsage struct {
	at        time.Time
	cpu       time.Duration
	allocated uint64 // bytes since the start
	scannable uint64 // bytes that a collection must scan
}

func readProcessUsage() processUsage {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(samples)
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // fails only for invalid arguments
	return processUsage{
		at: time.Now(), cpu: time.Duration(r.Utime.Nano() + r.Stime.Nano()),
		allocated: samples[0].Value.Uint64(), scannable: samples[1].Value.Uint64(),
	}
}

// releasePolicy decides when to return unused memory to the operating system.
type releasePolicy struct {
	previous  processUsage
	allocated uint64 // at the last release, or at the start
	notBefore time.Time
}

// due takes one sample per idleWindow and reports whether to release memory.
func (p *releasePolicy) due(now processUsage) bool {
	idle := now.cpu-p.previous.cpu <= idleCPU
	p.previous = now
	if !idle || now.at.Before(p.notBefore) || now.scannable > releaseScanMax || now.allocated-p.allocated < max(burstMin, now.scannable) {
		return false
	}
	p.allocated, p.notBefore = now.allocated, now.at.Add(releasePause)
	return true
}

// releaseIdleMemory returns unused memory to the operating system after each burst of work,
// until ctx ends. An operator who sets GOGC gets Go's own behavior.
func releaseIdleMemory(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	start := readProcessUsage()
	policy := releasePolicy{previous: start, allocated: start.allocated}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(idleWindow):
		}
		if now := readProcessUsage(); policy.due(now) {
			runtime.GC() // a sync.Pool keeps its buffers through one collection
			debug.FreeOSMemory()
			slog.Debug("returned unused memory to the operating system", "took", time.Since(now.at))
		}
	}
}
