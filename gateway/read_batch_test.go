package gateway

import (
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// TestBatchedReads holds the poller while more sockets than fit a batch become readable before a
// wakeup. Each request must reach the backend with its own bytes, even if its client has hung up.
func TestBatchedReads(t *testing.T) {
	s, b, addr := newServer(t, Options{})
	answer := b.submit
	entered, leave := make(chan struct{}), make(chan struct{})
	var submitted atomic.Int64
	b.submit = func(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
		if who.User == user("gate") {
			close(entered)
			<-leave
		} else if who.User == user(strconv.Itoa(int(requests[0].Id))) && s.registry.find(session) != nil {
			submitted.Add(int64(len(requests)))
		}
		answer(session, who, requests)
	}
	clients := make([]*client, batchReadsMax+10)
	for i := range clients {
		clients[i] = dial(t, addr, strconv.Itoa(i+1), wire.Binary)
		clients[i].request(getState(1000))
		clients[i].answer(1000)
	}
	dial(t, addr, "gate", wire.Binary).request(getState(1))
	<-entered
	for i, c := range clients {
		if c.request(getState(uint32(i + 1))); i%2 == 1 {
			_ = c.conn.Close()
		}
	}
	s.Flush()
	close(leave)
	for i := 0; i < len(clients); i += 2 {
		clients[i].answer(uint32(i + 1))
	}
	eventually(t, "every request", func() bool { return submitted.Load() == int64(len(clients)) })
}
