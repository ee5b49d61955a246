package timing

import (
	"testing"
	"time"
)

func TestHistogram(t *testing.T) {
	var h Histogram
	for _, c := range []struct {
		took   time.Duration
		bucket int
	}{
		{-1, 0}, {0, 0}, {256, 0}, {257, 1}, {512, 1}, {513, 2}, {time.Microsecond, 2}, {Bound(26), 26}, {Bound(26) + 1, 27}, {time.Hour, 27},
	} {
		before := h.Buckets[c.bucket]
		h.Add(c.took, 3)
		if got := h.Buckets[c.bucket] - before; got != 3 {
			t.Errorf("%v: bucket %d has %d messages more, want 3: %v", c.took, c.bucket, got, h.Buckets)
		}
	}
	var both Histogram
	both.Merge(&h)
	both.Merge(&h)
	if both.Count != 2*h.Count || both.Sum != 2*h.Sum || both.Buckets[0] != 2*h.Buckets[0] || h.Count != 30 {
		t.Errorf("merged with itself: %+v, one is %+v", both, h)
	}
}

func TestRecent(t *testing.T) {
	r := Recent[int]{Max: 4}
	if r.At(0) != nil || r.At(1) != nil {
		t.Error("an empty memory holds something")
	}
	for i := range 10 {
		if n := r.Add(i); n != uint64(i+1) || n != r.Newest() {
			t.Fatalf("number %d of what was added as the %d.", n, i+1)
		}
		for n := range uint64(12) {
			held := r.At(n)
			if want := n > 0 && n <= uint64(i+1) && n+4 > uint64(i+1); (held != nil) != want {
				t.Fatalf("after %d: number %d is held: %v, want %v", i+1, n, held != nil, want)
			} else if want && *held != int(n-1) {
				t.Fatalf("number %d is %d", n, *held)
			}
		}
	}
}

func TestFirst(t *testing.T) {
	r := Recent[int]{Max: 4}
	from := func(least int) uint64 { return r.First(func(v *int) bool { return *v >= least }) }
	if n := from(0); n != 1 {
		t.Errorf("in an empty memory the first is number %d", n)
	}
	for i := range 10 {
		r.Add(10 * i)
	}
	for least, want := range map[int]uint64{0: 7, 60: 7, 61: 8, 90: 10, 91: 11} {
		if n := from(least); n != want {
			t.Errorf("the first from %d on is number %d, want %d", least, n, want)
		}
	}
}

func BenchmarkNow(b *testing.B) {
	for b.Loop() {
		_ = Now()
	}
}
