package engine

import (
	"maps"
	"math/rand/v2"
	"testing"
)

// TestSlotsMatchMap compares the table with a Go map while it grows and its chains change.
func TestSlotsMatchMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	table, want := newSlots(), map[Key]*Slot{}
	for range 20_000 {
		k := Key{Table: uint8(2 + random.IntN(3)), A: [16]byte{byte(random.IntN(40))}, B: [16]byte{15: byte(random.IntN(8))}}
		x := table.find(&k)
		if x != want[k] {
			t.Fatalf("find(%v) = %p, want %p", k, x, want[k])
		}
		switch {
		case random.IntN(10) == 0:
			table.remove(&Slot{key: k, hash: k.hash()}) // not in the table
		case x != nil && random.IntN(2) == 0:
			table.remove(x)
			delete(want, k)
		default:
			want[k] = &Slot{key: k}
			table.put(want[k])
		}
		if table.count != len(want) {
			t.Fatalf("count = %d, want %d", table.count, len(want))
		}
	}
	if got := maps.Collect(table.all()); !maps.Equal(got, want) {
		t.Fatalf("all yields %d slots that differ from the %d expected", len(got), len(want))
	}
}
