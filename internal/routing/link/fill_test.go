package link

import (
	"net"
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestFillIsThatOfTheSessionsGateway(t *testing.T) {
	here, there := net.Pipe()
	defer func() { _, _ = here.Close(), there.Close() }()
	h := NewHub(HubOptions{PushBytesMax: 100_000, Logger: quiet})
	p := newPort(h, here, here)
	if err := h.enter(p); err != nil {
		t.Fatal(err)
	}
	session := p.global(1 << 32)
	h.Reply(session, &wire.ServerMessage{ReplyTo: 1, Message: &wire.Message{Text: string(make([]byte, 50_000))}})
	if fill := h.Fill(session); fill < 0.5 || fill > 0.51 {
		t.Errorf("half of the buffer waits, and the fill is %v", fill)
	}
	if fill := h.Fill(2 << portShift); fill != 0 {
		t.Errorf("the fill of a gateway without a link is %v", fill)
	}
}
