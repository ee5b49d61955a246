package replica_test

import (
	"errors"
	"testing"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/strict"
)

// The node that has missed a split loses power before each write with which its ID is passed on.
func TestIDIsPassedExactlyOnce(t *testing.T) {
	strict.Test(t)
	missed := newStepped(t, "a", "b", "c")
	missed.nodes[2].stop()
	missed.must(missed.split(4))
	missed.nodes[2].install(0, missed.leader(0).snapshot())
	missed.close()
	for write, cut := 1, true; cut; write++ {
		h := missed.clone().nodes[2]
		c := h.c
		pass := func() bool {
			_, err := replica.Identify(h.disk, shardDir(4), c.random)
			c.must(err)
			_, err = h.shards[0].group.PassID(4)
			id, idErr := replica.Identify(h.disk, shardDir(4), c.random)
			c.must(errors.Join(err, idErr))
			return id == h.shards[0].group.ID()
		}
		h.mu.Lock()
		h.cutIn = write
		h.mu.Unlock()
		pass()
		h.mu.Lock()
		h.cutIn, cut = 0, h.remain != nil
		h.mu.Unlock()
		h.stop()
		if cut {
			h.disk = h.remain
		}
		h.open(0)
		if !pass() {
			t.Fatalf("a power cut before write %d has lost the ID", write)
		}
		c.must(h.disk.RemoveAll(shardDir(4)))
		if pass() {
			t.Fatal("a replica that may have forgotten its votes has got the ID again")
		}
		c.close()
	}
}
