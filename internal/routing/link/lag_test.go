package link

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/shard/mux"
)

func TestLagLastsUntilTheGatewayReads(t *testing.T) {
	stream := func() (net.Conn, net.Conn) { return mux.Pipe() }
	for _, pipe := range []func() (net.Conn, net.Conn){net.Pipe, stream} {
		synctest.Test(t, func(t *testing.T) {
			near, far := pipe()
			o := newOutlet(near)
			o.listed.Store(true) // no beat flushes it
			o.open()
			defer o.finish(io.EOF)
			b, _ := o.begin(kindPush, always)
			o.end(append(b, make([]byte, 4<<20)...))
			o.flush()
			time.Sleep(time.Second)
			if lag := o.lag(time.Now()); lag != time.Second {
				t.Errorf("after a second without a read, the lag is %v", lag)
			}
			go func() { _, _ = io.Copy(io.Discard, far) }()
			time.Sleep(beatEvery / 2)
			if lag := o.lag(time.Now()); lag != 0 {
				t.Errorf("after all was read, the lag is %v", lag)
			}
		})
	}
}
