package node

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// Each user sends on an old and a new connection at once, as when the old one's bytes are still in flight.
func TestReconnectsKeepTheOrderWithSeveralPollers(t *testing.T) {
	strict.Test(t)
	const users, rounds, burst = 8, 6, 8
	n := start(t, t.TempDir(), func(c *Config) { c.Gateway.Pollers = 4 })
	for i := range users {
		name := fmt.Sprint("user", i)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			reader, old := connect(t, n, name+"-peer", wire.Binary), connect(t, n, name, wire.Binary)
			room, stream := old.direct(name+"-peer"), old.conn.Welcome().Stream
			for first := uint32(1); first <= rounds*burst; first += burst {
				next := connect(t, n, name, wire.Binary)
				for number := first; number < first+burst; number++ {
					send := &wire.Send{Conversation: room, Stream: stream, Number: number, Kind: wire.Kind_KIND_TEXT, Text: fmt.Sprint(number)}
					if err := old.conn.Write(&wire.Request{Id: 1000 + number, Send: send}); err != nil {
						t.Fatal(err)
					}
				}
				for number := first; number < first+burst; number++ {
					if m := next.send(room, stream, number, fmt.Sprint(number)); m.Sent.GetSeq() != uint64(number) {
						t.Fatalf("message %d: %v", number, m)
					}
				}
				old = next
			}
			reader.await(strict.Marker+"the last message", func(m *wire.ServerMessage) bool { return m.Message.GetSeq() == rounds*burst })
			var want uint64
			for _, m := range reader.told {
				if m.Message == nil {
					continue
				}
				want++
				if m.Message.Seq != want || m.Message.Text != fmt.Sprint(want) {
					t.Fatalf("got %v, want message %d", m.Message, want)
				}
			}
			if want != rounds*burst-1 {
				t.Errorf("only %d messages came before the last", want)
			}
		})
	}
}
