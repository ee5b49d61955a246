package link

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// script is a connection on which somebody has said everything already, a piece at a
// time, and hears nothing.
type script struct {
	net.Conn
	said  []byte
	piece int
}

func (s *script) Read(b []byte) (int, error) {
	if len(s.said) == 0 {
		return 0, io.EOF
	}
	n := copy(b[:min(len(b), s.piece)], s.said)
	s.said = s.said[n:]
	return n, nil
}

func (s *script) Write(b []byte) (int, error)      { return len(b), nil }
func (s *script) Close() error                     { return nil }
func (s *script) SetReadDeadline(time.Time) error  { return nil }
func (s *script) SetWriteDeadline(time.Time) error { return nil }

// said is a frame.
func said(k kind, add func(b []byte) []byte) []byte { return endFrame(add(beginFrame(nil, k)), 0) }

// life is all that a gateway says in the life of a session.
func life() (frames [][]byte) {
	who, device := parley.Identity{Tenant: 7, User: userOf("ann")}, parley.DeviceID{1}
	requests := wire.AppendRequest(nil, wire.Binary, &wire.Request{Id: 1, Send: &wire.Send{Conversation: make([]byte, 16), Stream: 5, Number: 1, Text: "hello"}})
	return [][]byte{
		said(kindGateway, func(b []byte) []byte { return appendBytes(append(b, make([]byte, 16)...), "name") }),
		said(kindAuthenticate, func(b []byte) []byte { return appendBytes(appendU32(b, 1), "ann") }),
		said(kindOpened, func(b []byte) []byte {
			return append(appendU64(appendMember(appendU64(b, 1<<32|3), who, device), 99), make([]byte, 16)...)
		}),
		said(kindSubmit, func(b []byte) []byte { return append(appendU64(b, 1<<32|3), requests...) }),
		said(kindBeat, func(b []byte) []byte { return b }),
		said(kindStats, func(b []byte) []byte { return append(b, "{}"...) }),
		said(kindEnded, func(b []byte) []byte { return appendMember(appendU64(b, 1<<32|3), who, device) }),
	}
}

// FuzzInlet reads any bytes as frames, cut anywhere: what is handled lies in them, in
// order, and no length has the buffer grow beyond the longest frame.
func FuzzInlet(f *testing.F) {
	whole := bytes.Join(life(), nil)
	f.Add(whole, 1)
	f.Add(whole, 1000)
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 1}, 5)
	f.Add([]byte{0, 0, 0, 0, 1}, 3)
	f.Add(appendU32(nil, frameMax), 2)
	f.Fuzz(func(t *testing.T, b []byte, piece int) {
		conn := &script{said: b, piece: max(piece, 1)}
		in, rest := newInlet(conn, conn), b
		err := in.run(func(k kind, fields *fields) error {
			frame := rest[:headerSize+len(fields.b)]
			rest = rest[len(frame):]
			if frame[lengthSize] != byte(k) || !bytes.Equal(fields.b, frame[headerSize:]) {
				t.Fatalf("kind %d with %x, out of %x", k, fields.b, frame)
			}
			fields.u32()
			fields.bytes()
			fields.identity()
			fields.rest()
			return nil
		}, func() {})
		if err == nil || cap(in.buf) > lengthSize+frameMax {
			t.Errorf("%v, with a buffer of %d bytes", err, cap(in.buf))
		}
	})
}

// FuzzGateway has a gateway say any frames to the store, in any turn: when it is gone,
// nobody whom it brought is there.
func FuzzGateway(f *testing.F) {
	frames := life()
	f.Add(bytes.Join(frames, nil), 1000)
	f.Add(bytes.Join(frames[1:], nil), 1000)
	for i := range frames {
		twice := append(append([][]byte{}, frames[:i+1]...), frames[i:]...)
		f.Add(bytes.Join(twice, nil), 50)
		f.Add(bytes.Join(append(frames[:1:1], frames[i]), nil), 7)
	}
	f.Fuzz(func(t *testing.T, b []byte, piece int) {
		s := &store{}
		s.hub = NewHub(HubOptions{Logger: quiet})
		s.answer = func(session wire.SessionID, r *wire.Request) {
			s.hub.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Done: &wire.Done{}})
		}
		s.hub.Start(s)
		conn := &script{said: b, piece: max(piece, 1)}
		p := newPort(s.hub, conn, conn)
		if !s.hub.begin(p) {
			t.Fatal("the hub is closed")
		}
		if err := p.run(); err == nil {
			t.Error("a link ended without a reason")
		}
		s.hub.finish(p)
		if n := s.present(); n != 0 {
			t.Errorf("%d users are there", n)
		}
		if err := s.hub.Close(); err != nil {
			t.Error(err)
		}
	})
}
