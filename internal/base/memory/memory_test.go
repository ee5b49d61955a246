package memory

import "testing"

func TestShares(t *testing.T) {
	for _, c := range []struct {
		share        Share
		memory, want int // MiB
	}{
		{Rows, 0, 1024}, {Rows, 128, 16}, {Rows, 512, 64}, {Rows, 3583, 831}, {Rows, 4096, 1024},
		{Head(4), 1024, 32}, {Head(4), 2048, 64}, {Head(16), 4096, 64},
		{RequestBodies, 512, 8}, {RequestBodies, 4096, 512},
	} {
		if got := c.share.Of(c.memory << 20); got != c.want<<20 {
			t.Errorf("%+v: got %d bytes", c, got)
		}
	}
}

func TestBudgetKeepsHalfForCallersWhoHoldNothing(t *testing.T) {
	const item = 1 << 20
	b := NewBudget(8 * item)
	fill := func(caller byte) (items int) {
		for b.Take([16]byte{caller}, item) {
			items++
		}
		return items
	}
	holds := []int{4, 1, 1, 1, 1, 0}
	for caller, want := range holds {
		if got := fill(byte(caller)); got != want {
			t.Errorf("caller %d got %d items, want %d", caller, got, want)
		}
	}
	if !b.Take([16]byte{}, Small) {
		t.Error("a small item was refused")
	}
	b.Release([16]byte{}, Small)
	for caller, items := range holds {
		for range items {
			b.Release([16]byte{byte(caller)}, item)
		}
	}
	if used := b.bytes.Used(); used != 0 {
		t.Errorf("%d bytes are left", used)
	}
}
