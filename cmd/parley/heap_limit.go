package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"time"
)

const (
	heapCheckEvery = time.Second
	heapWarnEvery  = 10 * time.Minute
)

// supervisedGateways returns the --gateways of the supervisor that started this process, or 0.
func supervisedGateways() int {
	n, _ := strconv.Atoi(os.Getenv(gatewaysVariable))
	return max(n, 0)
}

// processShare returns one process's part of the memory. Gateways get the 40% that their sessions may use.
func processShare(memory, gateways int, store bool) int {
	switch {
	case gateways == 0:
		return memory
	case store:
		return memory / 5 * 3
	}
	return memory / 5 * 2 / gateways
}

// memoryUse is a sample of what the process holds, in bytes.
type memoryUse struct {
	needed  int // what Go cannot collect: live objects, stacks and its own tables
	unused  int // free slots among the live objects, which count toward the limit
	outside int // resident memory that Go does not manage: the program, WAL buffers and rows
}

func readMemoryUse() memoryUse {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	value := func(i int) int { return int(samples[i].Value.Uint64()) } //nolint:gosec // a size in memory
	managed, heap, live := value(0)-value(1), value(2)+value(3)+value(4), value(5)
	return memoryUse{needed: managed - heap + live, unused: value(4), outside: max(residentMemory()-managed, 0)}
}

// residentMemory returns the process's resident set size, or 0 if it is unknown.
func residentMemory() int {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	var mapped, pages int
	_, _ = fmt.Sscan(string(text), &mapped, &pages)
	return pages * os.Getpagesize()
}

// heapSpace returns what a process's share leaves for Go. A fifth is for the kernel's sockets and page cache.
func (u memoryUse) heapSpace(share int) int { return max(share-share/5-u.outside, 0) }

// softLimit stays an eighth above what is needed. Below that the collector would take half of the CPU and free nothing.
func (u memoryUse) softLimit(share int) int {
	return max(u.heapSpace(share), u.needed+u.needed/8+u.unused)
}

func (u memoryUse) nears(limit int) bool { return u.needed > limit/5*4 }

// limitHeap logs the server's memory, and keeps Go's soft memory limit within this process's share
// of it until ctx ends. An operator who sets GOMEMLIMIT keeps that limit, and only gets the warning.
func limitHeap(ctx context.Context, m serverMemory, store bool) {
	share, fixed := processShare(m.bytes, supervisedGateways(), store), os.Getenv("GOMEMLIMIT") != ""
	slog.Info("memory", "total", mebibytes(m.bytes), "from", m.source, "this_process", mebibytes(share))
	if share == 0 && !fixed {
		return
	}
	go func() {
		var warned time.Time
		for ticks := time.Tick(heapCheckEvery); ; {
			use := readMemoryUse()
			space := use.heapSpace(share)
			if fixed {
				space = int(debug.SetMemoryLimit(-1))
			} else {
				debug.SetMemoryLimit(int64(use.softLimit(share)))
			}
			if use.nears(space) && time.Since(warned) > heapWarnEvery {
				warned = time.Now()
				slog.Warn("memory is nearly used up; the server can slow down or be killed; "+
					"give it more, or lower --sessions, --row-memory or --block-cache",
					"live_heap", mebibytes(use.needed), "heap_limit", mebibytes(space), "outside_heap", mebibytes(use.outside))
			}
			select {
			case <-ctx.Done():
				return
			case <-ticks:
			}
		}
	}()
}
