package replica_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

// has reports whether a file below a path contains some bytes, other shards' files aside.
func (h *host) has(path string, text []byte) (found bool) {
	if info, err := h.disk.Stat(path); err == nil && info.IsDir() {
		names, err := h.disk.List(path)
		h.c.must(err)
		for _, name := range names {
			found = found || (name != "shards" && h.has(h.disk.PathJoin(path, name), text))
		}
		return found
	}
	f, err := h.disk.Open(path)
	h.c.must(err)
	b, err := io.ReadAll(f)
	h.c.must(err)
	h.c.must(f.Close())
	return bytes.Contains(b, text)
}

func TestSplitLeavesNoForeignText(t *testing.T) {
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.talk()
	c.must(c.split(4))
	for range 8 { // days, one more than the default of EraseWithin
		c.clock = c.clock.Add(24 * time.Hour)
		for _, s := range c.all() {
			for s.engine.Step(engine.PieceMerge) {
			}
		}
		c.pass(260)
	}
	c.check()
	c.close()
	for _, h := range c.nodes {
		for id := range c.sent {
			for _, half := range shard.NewMap(steppedPartitions, 4) {
				if own := half.Has(shard.Partition(0, id, steppedPartitions)); h.has(shardDir(half.From), text(id, 1)) != own {
					t.Errorf("the partitions %v on %s have %s: %v", half, h.address, text(id, 1), !own)
				}
			}
		}
	}
}
