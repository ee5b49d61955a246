package offheap_test

import (
	"testing"

	"github.com/parleychat/parley/internal/base/offheap"
)

func TestSlice(t *testing.T) {
	type pair struct{ a, b uint64 }
	s := offheap.Slice[pair](1 << 17)
	for i := range s {
		if s[i] != (pair{}) {
			t.Fatalf("%d is %v", i, s[i])
		}
		s[i] = pair{uint64(i), 1}
	}
	for i := range s {
		if s[i].a != uint64(i) {
			t.Fatalf("%d holds %v", i, s[i])
		}
	}
	if n := len(offheap.Slice[pair](0)); n != 0 {
		t.Error(n)
	}
}
