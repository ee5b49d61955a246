package main

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/cgroup"
	"github.com/parleychat/parley/node"
)

const (
	// baseMemory is set aside for the program, users, segment indexes and connections.
	baseMemory = 128 << 20

	// fittedMin is the lowest default for any of the sizes. A smaller head would also
	// lower the maximum size of a batch.
	fittedMin = 16 << 20

	// Heads grow by default only if growthSpare is left when all caches are full.
	headGrowthMax = 4
	growthSpare   = 1 << 30
)

// memoryLimit returns the cgroup memory limit in bytes, or 0 if there is none.
func memoryLimit() int { return int(cgroup.MemoryLimit(os.DirFS("/"))) }

// fitted returns share in whole MiB, but no less than fittedMin and no more than usual.
func fitted(usual, share int) int { return min(usual, max(share>>20<<20, fittedMin)) }

// fitStoreMemory lowers the memory settings that the operator has not set to fit a
// limit, and warns if the result still does not fit.
func fitStoreMemory(c *node.Config, flags *pflag.FlagSet, limit int, log *slog.Logger) {
	if limit == 0 {
		return
	}
	fitSocketMemory(&c.Gateway, limit)
	e := &c.Chat.Engine
	var lowered []any
	fit := func(flag string, value *int, share int) {
		if n := fitted(*value, share); !flags.Changed(flag) && n < *value {
			*value, lowered = n, append(lowered, flag, size(n).String())
		}
	}
	fit("row-memory", &e.RowMemory, (limit-2*baseMemory)/4) // fragmentation can double it
	fit("head-size", &e.HeadSize, limit/8/e.HeadsMax)
	fit("block-cache", &e.BlockCache, limit/32)
	if !flags.Changed("list-index-memory") { // not logged or counted below, because most servers never build the index
		c.ListIndexMemory = fitted(c.ListIndexMemory, limit/8)
	}
	log = log.With("limit", size(limit).String())
	if len(lowered) > 0 {
		log.Info("lowered defaults to fit the cgroup memory limit", lowered...)
	}
	heads := e.HeadsMax + 2*max(e.HeadGrowth-1, 0)
	if need := baseMemory + e.RowMemory + heads*e.HeadSize + e.BlockCache; need > limit {
		log.Warn("the server can exceed its cgroup memory limit and be killed; "+
			"raise the limit, or lower --row-memory, --heads, --head-size, --head-growth or --block-cache",
			"needed", size(need).String())
	}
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

// chooseHeadGrowth lets heads grow if the operator has not sized them, and there is memory to spare.
func chooseHeadGrowth(c *node.Config, flags *pflag.FlagSet, limit, machine int) {
	e := &c.Chat.Engine
	if e.HeadGrowth != 0 || flags.Changed("head-size") || flags.Changed("heads") {
		return
	}
	need := baseMemory + 2*e.RowMemory + e.HeadsMax*e.HeadSize + e.BlockCache
	if min(cmp.Or(limit, machine), machine)-need >= growthSpare {
		e.HeadGrowth = headGrowthMax
	}
}

// fitSocketMemory lowers the limits on one process's socket buffers to fit a limit.
func fitSocketMemory(o *gateway.Options, limit int) {
	if limit > 0 {
		o.OutboxBytesMax, o.PartialBytesMax = fitted(256<<20, limit/16), fitted(64<<20, limit/64)
	}
}
