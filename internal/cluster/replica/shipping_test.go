package replica_test

import (
	"testing"

	"github.com/parleychat/parley/engine"
)

func TestUnshippedEntriesOutlastTheLeader(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	for _, h := range c.nodes {
		h.stop()
		h.ships = true
		h.start()
	}
	flush := func() uint64 {
		c.talk()
		r := engine.ReplicaOf(c.leader(0).engine)
		before := r.Cut().Index
		r.CloseHead()
		c.await("a cut", func() bool { return r.Cut().Index > before })
		c.pass(200)
		return r.Cut().Index
	}
	wantKeptAfter := func(what string, index uint64) {
		t.Helper()
		for _, s := range c.all() {
			previous, entries := s.group.ReadCommitted(0, s.group.Committed(), 1<<30)
			if previous.Index != index || previous.Index+uint64(len(entries)) != s.group.Committed() {
				t.Fatalf("%s: %s has %d entries after %d, want those after %d up to %d", what, s.host.address, len(entries), previous.Index, index, s.group.Committed())
			}
		}
	}
	first := flush()
	c.leader(0).group.Shipped(first)
	c.pass(200)
	wantKeptAfter("all is shipped", first)

	second := flush()
	wantKeptAfter("a flushed head is not shipped", first)

	for range 3 {
		flush()
	}
	wantKeptAfter("shipping has stopped for long", second)
}
