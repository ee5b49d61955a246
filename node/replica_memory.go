package node

import (
	"cmp"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/store/budget"
)

// newBudget returns what the node's replicas share. The defaults are those of engine.Options.
func (c *ReplicaConfig) newBudget() *budget.Node {
	o := &c.Chat.Engine
	or := func(n, otherwise int) int64 { return int64(cmp.Or(max(n, 0), otherwise)) }
	return budget.New(vfs.Default, c.Data, budget.Limits{
		Rows: or(o.RowMemory, 1<<30), Blocks: or(o.BlockCache, 64<<20), Heads: or(o.HeadsMax, 4) * or(o.HeadSize, 64<<20),
	})
}

// archiveShare returns a replica's part of the local copies of the archive. It is fixed while the
// store is open, so it counts the replicas that a new cluster will give the node too.
func (c *ReplicaConfig) archiveShare() int64 {
	children, _ := member.Children(c.Data) // the host reports an unreadable directory
	planned := (c.Shards*c.replicas() + len(c.Peers) - 1) / len(c.Peers)
	return c.Chat.Engine.ArchiveLocal / int64(max(len(children)+1, planned))
}
