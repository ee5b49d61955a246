package e2ee

import (
	"bytes"
	"slices"

	"github.com/parleychat/parley/wire"
)

// tap follows both directions of a connection, to find the replies to selected requests.
type tap struct {
	up, down direction
	selected []uint32 // request IDs
}

func newTap() *tap {
	return &tap{up: direction{frames: wire.Reassembler{Server: true}}, down: direction{frames: wire.Reassembler{Limit: 1 << 30}}}
}

// request takes bytes from the device. With a nil function, it selects nothing.
func (t *tap) request(b []byte, selects func(*wire.Request) bool) {
	for _, payload := range t.up.payloads(b) {
		requests, _ := new(wire.RequestDecoder).Decode(wire.Binary, payload) // the server reports a bad one
		for _, q := range requests {
			if selects != nil && selects(q) {
				t.selected = append(t.selected, q.Id)
			}
		}
	}
}

// succeeded takes bytes from the server, and reports whether they complete a selected request without an error.
func (t *tap) succeeded(b []byte) (found bool) {
	for _, payload := range t.down.payloads(b) {
		messages, _ := new(wire.ServerMessageDecoder).Decode(wire.Binary, payload) // the device reports a bad one
		for _, m := range messages {
			found = found || (m.Error == nil && slices.Contains(t.selected, m.ReplyTo))
		}
	}
	return found
}

// direction is one half of a WebSocket connection.
type direction struct {
	frames   wire.Reassembler
	rest     []byte
	upgraded bool
}

// payloads returns the binary messages that b completes.
func (d *direction) payloads(b []byte) (all [][]byte) {
	d.rest = append(d.rest, b...)
	if !d.upgraded {
		head, rest, found := bytes.Cut(d.rest, []byte("\r\n\r\n"))
		if !found || !bytes.Contains(head, []byte("websocket")) {
			return nil
		}
		d.rest, d.upgraded = rest, true
	}
	for {
		frame, n, err := d.frames.Next(d.rest)
		if err != nil || n == 0 {
			return all
		}
		d.rest = d.rest[n:]
		if frame.Opcode == wire.OpBinary {
			all = append(all, frame.Payload)
		}
	}
}
