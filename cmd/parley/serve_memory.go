package main

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/base/cgroup"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/node"
)

const (
	// baseMemory is set aside for the program, users, segment indexes and connections.
	baseMemory = 128 << 20

	// Heads grow by default only if growthSpare is left when all caches are full.
	headGrowthMax = 4
	growthSpare   = 1 << 30

	// What --gateways adds to one process: a supervisor, and for each gateway a Go runtime and the buffers of its link.
	supervisorMemory = 16 << 20
	gatewayMemory    = 80 << 20
)

// serverMemory is the one figure from which all defaults that depend on memory derive.
type serverMemory struct {
	bytes  int // 0 if unknown
	source string
}

func addMemoryFlag(f *pflag.FlagSet) {
	f.Var(new(size), "memory", "memory that the server may use, with all its --gateways; the defaults of caches, buffers and sessions "+
		"follow it (default: the machine's memory or the cgroup's limit, whichever is lower)")
}

// memoryOf returns --memory, or else what the system allows.
func memoryOf(flags *pflag.FlagSet) serverMemory {
	return chooseMemory(givenMemory(flags), int(cgroup.MemoryLimit(os.DirFS("/"))), machineMemory())
}

// givenMemory returns --memory, or 0.
func givenMemory(flags *pflag.FlagSet) int {
	if f := flags.Lookup("memory"); f != nil {
		if s, ok := f.Value.(*size); ok {
			return int(*s)
		}
	}
	return 0
}

// chooseMemory takes 0 for each size that is not known.
func chooseMemory(given, limit, machine int) serverMemory {
	switch {
	case given > 0:
		return serverMemory{given, "--memory"}
	case limit > 0 && (machine == 0 || limit < machine):
		return serverMemory{limit, "cgroup"}
	case machine > 0:
		return serverMemory{machine, "machine"}
	}
	return serverMemory{0, "unknown"}
}

// checkMemoryFlag refuses a size in which no server runs, such as a number without its unit.
func checkMemoryFlag(flags *pflag.FlagSet) error {
	if m := memoryOf(flags); m.source == "--memory" && m.bytes < baseMemory {
		return usagef("--memory (%v) must be at least %v", size(m.bytes), size(baseMemory))
	}
	return nil
}

// warnAboutMemoryFlag warns if --memory is more than the system allows.
func warnAboutMemoryFlag(given int, allowed serverMemory, log *slog.Logger) {
	if allowed.bytes > 0 && given > allowed.bytes {
		log.Warn("--memory is more than is available, so the server can be killed under load; lower it or remove it",
			"memory", mebibytes(given), "available", mebibytes(allowed.bytes), "from", allowed.source)
	}
}

// systemMemory returns what the machine and the cgroup allow.
func systemMemory() serverMemory {
	return chooseMemory(0, int(cgroup.MemoryLimit(os.DirFS("/"))), machineMemory())
}

// besideGateways returns the memory that caches and buffers follow in a server with so many --gateways.
func besideGateways(total, gateways int) int {
	if gateways == 0 || total >= memory.Ample {
		return total
	}
	return total - min(supervisorMemory+gateways*gatewayMemory, total/4)
}

// machineMemory returns the machine's memory in bytes, or 0 if it is unknown.
func machineMemory() int {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}
	var kib int
	_, _ = fmt.Sscanf(string(text), "MemTotal: %d kB", &kib)
	return kib << 10
}

// mebibytes formats a size in whole MiB.
func mebibytes(n int) string { return size(n >> 20 << 20).String() }

// fitStoreMemory lowers the memory settings that the operator has not set to fit a
// limit, and warns if the result still does not fit.
func fitStoreMemory(c *node.Config, flags *pflag.FlagSet, limit int, log *slog.Logger) {
	if limit == 0 {
		return
	}
	c.Memory = limit
	e := &c.Chat.Engine
	var lowered []any
	for _, s := range []struct {
		flag  string
		value *int
		share memory.Share
	}{
		{"row-memory", &e.RowMemory, memory.Rows},
		{"head-size", &e.HeadSize, memory.Head(e.HeadsMax)},
		{"block-cache", &e.BlockCache, memory.BlockCache},
		{"list-index-memory", &c.ListIndexMemory, memory.ListIndex}, // not counted below, because most servers never build the index
	} {
		if n := s.share.Of(limit); !flags.Changed(s.flag) && n < *s.value {
			*s.value, lowered = n, append(lowered, s.flag, size(n).String())
			if s.flag == "head-size" && flags.Changed("peers") {
				warnAboutClusterHead(n, log)
			}
		}
	}
	log = log.With("memory", mebibytes(limit))
	if len(lowered) > 0 {
		log.Info("lowered defaults to fit the memory", lowered...)
	}
	heads := e.HeadsMax + 2*max(e.HeadGrowth-1, 0)
	if need := baseMemory + e.RowMemory + heads*e.HeadSize + e.BlockCache; need > limit {
		log.Warn("the server can exceed its memory and be killed; "+
			"give it more, or lower --row-memory, --heads, --head-size, --head-growth or --block-cache",
			"needed", size(need).String())
	}
}

func warnAboutClusterHead(head int, log *slog.Logger) {
	log.Warn("lowered --head-size to fit the memory; a cluster that is founded here keeps this size permanently, "+
		"and an existing cluster keeps its own; set --head-size to choose it", "head-size", size(head).String())
}

// chooseHeadGrowth lets heads grow if the operator has not sized them, and there is memory to spare.
func chooseHeadGrowth(c *node.Config, flags *pflag.FlagSet, limit int) {
	e := &c.Chat.Engine
	if e.HeadGrowth != 0 || flags.Changed("head-size") || flags.Changed("heads") {
		return
	}
	need := baseMemory + 2*e.RowMemory + e.HeadsMax*e.HeadSize + e.BlockCache
	if limit-need >= growthSpare {
		e.HeadGrowth = headGrowthMax
	}
}

// fitSocketMemory sets the limits on the socket buffers of one of several processes that share a limit.
func fitSocketMemory(o *gateway.Options, limit, processes int) {
	if limit < memory.Ample {
		limit /= processes
	}
	o.OutboxBytesMax, o.PartialBytesMax = memory.SendBuffers.Of(limit), memory.PartialMessages.Of(limit)
}
