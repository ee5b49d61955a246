package sockets

import (
	"math/rand/v2"
	"testing"

	"github.com/parleychat/parley/wire"
)

// A viewer keeps the pushes that follow a gap, as the SDK does. So it does not depend on a page, which an overloaded server may refuse.
func TestViewerKeepsPushesAfterAGap(t *testing.T) {
	push := func(seq uint64) *wire.ServerMessage { return &wire.ServerMessage{Message: &wire.Message{Seq: seq}} }
	page := func(seq uint64) *wire.ServerMessage {
		item := &wire.Item{Message: &wire.Message{Seq: seq}}
		return &wire.ServerMessage{ReplyTo: uint32(askPage), Page: &wire.Page{From: seq, Items: []*wire.Item{item}}}
	}
	acknowledgement := &wire.ServerMessage{ReplyTo: uint32(askSend), Sent: &wire.Sent{Seq: 2}}
	for name, messages := range map[string][]*wire.ServerMessage{
		"its acknowledgement comes late": {page(1), push(3), acknowledgement, push(4)},
		"the gap is in the first pushes": {push(3), page(1), acknowledgement, push(4)},
		"a page fills the gap":           {page(1), push(3), push(4), page(2)},
	} {
		c := &clients{Options: Options{Users: 1, Size: 200}, all: make([]client, 1), ack: newLatency(), random: rand.New(rand.NewPCG(1, 1))}
		c.room = newRoom(&c.Options)
		u := &c.all[0]
		c.viewer(u).drafts = []int64{1}
		for _, m := range messages {
			c.viewerTake(u, m)
		}
		if u.last != 4 || len(c.viewer(u).early) > 0 || c.flaws.count > 0 {
			t.Errorf("%s: the viewer has %d of 4 messages, and keeps %d; violations: %q", name, u.last, len(c.viewer(u).early), c.flaws.words)
		}
	}
}
