package link

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/shard/mux"
	"github.com/parleychat/parley/internal/test/testenv"
)

// A burst exceeds the stream's window, so frames are queued while earlier ones are drained.
func TestQuietOutletKeepsItsBuffersOnlyUnderLoad(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		near, far := mux.Pipe()
		o := newOutlet(near)
		held := func() int { return under(&o.mu, func() int { return cap(o.queue) + cap(o.spare) }) }
		const frames, size = 6, 50_000
		for burst := range 20 {
			var want []byte
			for i := range frames {
				body := bytes.Repeat([]byte{byte(burst*frames + i)}, size)
				b, _ := o.begin(kindPush, always)
				o.end(append(b, body...))
				o.flush()
				want = endFrame(append(beginFrame(want, kindPush), body...), len(want))
			}
			got := make([]byte, len(want))
			if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("burst %d has arrived with other bytes: %v", burst, err)
			}
			time.Sleep(beatEvery / 2)
			if synctest.Wait(); held() < size {
				t.Fatalf("after burst %d the outlet has %d bytes of buffers", burst, held())
			}
		}
		time.Sleep(3 * beatEvery)
		if held() > quietKeptMax {
			t.Errorf("an idle outlet keeps %d bytes", held())
		}
		o.finish(net.ErrClosed)
		o.writers.Wait()
	})
}
