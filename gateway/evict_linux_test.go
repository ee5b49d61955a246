package gateway

import (
	"fmt"
	"net"
	"testing"

	"github.com/parleychat/parley/wire"
)

// One page fits in a socket's buffer, so only the kernel knows that it is not read.
func TestSocketsWithOneUnreadPageAreClosed(t *testing.T) {
	s, b, addr := newServer(t, Options{OutboxBytesMax: 256 << 10})
	answerWithPages(s, b)
	// A request is refused while earlier pages fill the send buffers, so no fixed number of clients is sure to be enough.
	users := 0
	eventually(t, "closed sessions", func() bool {
		users++
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
			t.Fatal(err)
		}
		enter(t, conn, fmt.Sprint("user", users), wire.Binary).request(getState(1))
		return s.Stats().Refused.Evicted > 0
	})
	quiet := dial(t, addr, "quiet", wire.Binary)
	quiet.request(send(1, 3))
	if m := quiet.answer(1); m.Sent == nil {
		t.Errorf("got %v", m)
	}
}
