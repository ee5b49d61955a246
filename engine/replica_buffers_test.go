package engine

import (
	"bytes"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// poisonHeadBuffers overwrites the released buffers of a replica's heads, and returns their number.
func poisonHeadBuffers(e *Engine) int {
	released := e.slabs.bare[e.opts.HeadSize]
	for _, b := range released {
		for i := range b {
			b[i] = 0xdb
		}
	}
	return len(released)
}

func TestNothingReadsAReleasedHeadBuffer(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	c := newTierCluster(t, 1, nil)
	e := c.leader.e
	body := string(bytes.Repeat([]byte{'.'}, e.opts.HeadSize/64))
	for i := range 300 { // several heads, each with a buffer outside the heap
		c.sent[i%3] = append(c.sent[i%3], string(rune('a'+i%26))+body)
		send(t, e, room(i%3), born(1, 1), parley.Number(i/3+1), c.sent[i%3][i/3])
		for _, n := range c.nodes {
			if i%20 == 19 {
				n.catchUp()
				poisonHeadBuffers(n.e)
				c.checkReads(n)
			}
		}
	}

	// A reader of values may have loaded the list of heads before the flush.
	c.must(ValuesOf(e).Set(t.Context(), Value{Key: "key", Value: []byte("value")}))
	stale := e.head
	c.must(e.Checkpoint(t.Context()))
	for i, n := range c.nodes {
		n.catchUp()
		if buffers := poisonHeadBuffers(n.e); buffers < 1 || buffers > 2 {
			t.Errorf("node %d has released %d buffers; its heads should have shared one or two", i, buffers)
		}
		c.checkReads(n)
	}
	if value := stale.values.changed["key"]; string(value) != "value" {
		t.Errorf("the value in a retired head is %q", value)
	}
}

func TestEntryIsReusedOnlyAfterRecycle(t *testing.T) {
	l := newPacedLeader(0)
	l.Start(struct{ Consensus }{l})
	take := func(body byte) []byte {
		t.Helper()
		if err := (replicaLog{l.Replica}).Propose([]Command{{Body: bytes.Repeat([]byte{body}, 100)}}); err != nil {
			t.Fatal(err)
		}
		return l.Take(1)
	}
	kept := take('k')
	want, reused := bytes.Clone(kept), false
	for previous := take('a'); !reused; { // a pool may drop any buffer
		l.Recycle(previous)
		if previous[0] == entryVersion {
			t.Fatal("a recycled entry can be fed")
		}
		next := take('k')
		if !bytes.Equal(next, want) {
			t.Fatalf("an entry is %q, want %q", next, want)
		}
		previous, reused = next, &next[0] == &previous[0]
	}
	if take('b'); !bytes.Equal(kept, want) {
		t.Errorf("an entry that was not recycled has changed to %q", kept)
	}
}
