package client

import (
	"testing"

	"github.com/parleychat/parley/wire"
)

// TestCatchUpAfterReceiptFillsHole checks that the client fetches the next hole when a
// receipt fills the requested one before the history page arrives.
func TestCatchUpAfterReceiptFillsHole(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	d.send(room(1), "a")
	e.expectSend(77, 1, "a")
	e.push(push(message(1, 2)), push(message(1, 4)))
	e.expectHistory(1, 1, false)
	e.cut()

	e = s.greet(78, 5)
	var send, q *wire.Request
	for send == nil || q == nil {
		switch r := e.expect("send, sync or history", func(*wire.Request) bool { return true }); {
		case r.Sync != nil:
			e.answer(r, &wire.ServerMessage{
				SyncPage: &wire.SyncPage{Cursor: []byte("c"), Incarnation: 5, States: []*wire.State{state(1, 4, 5, 0, 0, 0)}},
			})
		case r.Send != nil:
			send = r
		case r.History != nil:
			q = r
		}
	}
	e.sent(send, 1)
	e.answer(q, page(1, 1, 1, 4, mine(message(1, 1), 77, 1, "a")))
	e.answer(e.expectHistory(3, 3, false), page(1, 3, 3, 4))
	d.untilReceived(room(1), "1:a 2:m2 3:m3 4:m4")
}
