package node

import (
	"cmp"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/member"
)

// The engine's defaults, which a node shares out like the values of its flags.
const (
	defaultRowMemory  = 1 << 30
	defaultBlockCache = 64 << 20
)

// shares returns among how many replicas the node divides its resources: those that it has, or
// those that it will have once a new cluster is placed.
func (r *Replica) shares() int {
	c := &r.config
	children, _ := member.Children(c.Data) // the host reports an unreadable directory
	planned := (c.Shards*c.replicas() + len(c.Peers) - 1) / len(c.Peers)
	return max(len(children)+1, planned)
}

// divide makes the node's limits those of one of n replicas.
func divide(o *engine.Options, n int) {
	o.RowMemory, o.BlockCache = max(cmp.Or(o.RowMemory, defaultRowMemory)/n, 1), max(cmp.Or(o.BlockCache, defaultBlockCache)/n, 1)
	o.ArchiveLocal /= int64(n)
}
