package engine

import "testing"

// A smaller share must not make the replica refuse commands while it evicts rows.
func TestShareMemory(t *testing.T) {
	t.Parallel()
	c := newTierCluster(t, 1, nil)
	for conversation := range 200 {
		send(t, c.leader.e, room(conversation), born(1, 1), 1, "first")
	}
	e := c.leader.e
	c.must(e.Checkpoint(t.Context()))
	before := e.Stats()
	n := int(before.RowMemory / (before.RowBytes / 4))
	ReplicaOf(e).ShareMemory(n)
	for range 100 {
		if e.Step(PieceRoom); e.memoryFull() {
			t.Fatalf("commands are refused with %d bytes of rows", e.Stats().RowBytes)
		}
	}
	if s := e.Stats(); s.RowMemory != before.RowMemory/int64(n) || s.RowBytes > s.RowMemory/4*5 || s.BlockMax != before.BlockMax/int64(n) {
		t.Errorf("one of %d replicas has %d of %d bytes of rows, and a cache of %d", n, s.RowBytes, s.RowMemory, s.BlockMax)
	}
	if ReplicaOf(e).ShareMemory(1); e.Stats().RowMemory != before.RowMemory {
		t.Errorf("a replica that is alone has %d bytes for rows", e.Stats().RowMemory)
	}
}
