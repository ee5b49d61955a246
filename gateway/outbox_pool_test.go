package gateway

import (
	"bytes"
	"testing"
)

// The budget of the outboxes counts their bytes, so a buffer must not be much larger than those.
func TestOutboxBuffersFollowTheirContent(t *testing.T) {
	s := new(Server)
	for _, items := range []int{3000, 1, 300, 1, 30} {
		var o outbox
		var want []byte
		for i := range items {
			item := bytes.Repeat([]byte{byte(i)}, 100)
			o.addEncoded(s, item, 1)
			want = append(want, item...)
			if cap(o.b) > max(4*len(o.b), outboxSizes[0]) {
				t.Fatalf("%d bytes hold a buffer of %d", len(o.b), cap(o.b))
			}
		}
		if !bytes.Equal(o.b[headerRoom:], want) {
			t.Errorf("%d items changed while the buffer grew", items)
		}
		o.release(s)
	}
}
