package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

func TestReceiptWritesGrowWithTheGroup(t *testing.T) {
	t.Run("one process", func(t *testing.T) {
		n := start(t, t.TempDir(), nil)
		checkReceiptWrites(t, n, func() uint64 { return n.Stats().Gateway.Writes })
	})
	t.Run("behind a gateway", func(t *testing.T) {
		dir := t.TempDir()
		start(t, dir, split)
		g := startGateway(t, dir, "1", "127.0.0.1:0")
		checkReceiptWrites(t, g, func() uint64 { return g.Stats().Gateway.Writes })
	})
}

// checkReceiptWrites has a group of 40 read a message, one member after the other.
func checkReceiptWrites(t *testing.T, at server, writes func() uint64) {
	t.Helper()
	const size = 40
	author := connect(t, at, "author", wire.Binary)
	var names []string
	var readers []*device
	for i := range size - 1 {
		names = append(names, fmt.Sprint("reader", i))
		readers = append(readers, connect(t, at, names[i], []wire.Subprotocol{wire.Binary, wire.JSON}[i%2]))
	}
	group := author.ask(&wire.Request{Create: &wire.Create{Title: "team", Members: names}}).GetState().GetConversation()

	before, began := writes(), time.Now()
	seq := author.send(group, author.conn.Welcome().Stream, 1, "hello").Sent.GetSeq()
	isReceipt := func(m *wire.ServerMessage) bool { return m.Marks != nil && m.Marks.Read == seq }
	for _, reader := range readers {
		reader.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: group, Read: seq}}}})
		author.await("a tick", isReceipt)
	}
	for _, reader := range readers {
		for range len(readers) - 1 {
			reader.await("every other reader's receipt", isReceipt)
		}
	}
	// On a slow machine, the timers of receipts, checks and heartbeats fire more often.
	if got, limit := float64(writes()-before), size*(6+time.Since(began).Seconds()); got > limit {
		t.Errorf("%.0f socket writes, want at most %.0f", got, limit)
	}
}
