package placement

import (
	"fmt"

	"github.com/parleychat/parley/internal/shard"
)

// A cluster has far too many shards if it has more than both its nodes and its load explain.
const (
	shardsPerNode = 2 // the Helm chart's NOTES.txt repeats it
	shardsPerNeed = 4 // room for growth, and for a peak above the mean rate

	// The load that needs one shard. The leaders do not report their users.
	shardBytes    = 2e12
	shardCommands = 5000 // a second, receipts included
)

// excessWarning returns "" unless there are far too many shards. need is how many the load fills, and load describes it.
func excessWarning(shards, nodes int, need float64, load string) string {
	if shards <= shardsPerNode*nodes || float64(shards) <= shardsPerNeed*need {
		return ""
	}
	return fmt.Sprintf("%d shards are far more than this cluster is likely to need (nodes: %d, %s). "+
		"Each shard syncs and replicates its own log, so quiet shards can more than double the CPU per message, "+
		`and shards cannot be joined again. See "How many shards" in docs/operate/sharding.md`, shards, nodes, load)
}

// FoundingWarning returns a warning if a new cluster would have far too many shards, or else "".
func FoundingWarning(shards, nodes int) string {
	return excessWarning(shards, nodes, 0, "no load yet")
}

// splitWarning is FoundingWarning for the layout after a split. rates has the commands a second of each shard.
func splitWarning(l *Layout, states []State, rates map[shard.ID]float64) string {
	var bytes, commands float64
	for _, s := range states {
		bytes, commands = bytes+float64(s.Bytes), commands+rates[s.From]
	}
	rate := fmt.Sprintf("%.0f", commands)
	if len(rates) < len(states) {
		rate = "not yet measured"
	}
	load := fmt.Sprintf("messages: %.1f GB, mean commands/s: %s", bytes/1e9, rate)
	return excessWarning(len(l.Shards), len(l.Nodes), max(bytes/shardBytes, commands/shardCommands), load)
}

func (c *Controller) warn(warning string) {
	if warning != "" {
		c.opts.Logger.Warn(warning)
	}
}
