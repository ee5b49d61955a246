package e2eetest

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// filter is a proxy that plays a dishonest server for one device. It needs the binary subprotocol.
type filter struct {
	mu sync.Mutex // held during the calls below

	// answer returns a reply in place of the server's, which then does not get the request. It may be nil.
	answer func(*wire.Request) *wire.ServerMessage
	// rewrite returns what the device receives in place of a reply or a push.
	rewrite func(*wire.ServerMessage) []*wire.ServerMessage
}

// editing returns a filter that lets f change every message of a type, wherever it is nested.
func editing[T proto.Message](f func(T)) *filter {
	return &filter{rewrite: func(m *wire.ServerMessage) []*wire.ServerMessage {
		edit(m, f)
		return []*wire.ServerMessage{m}
	}}
}

func edit[T proto.Message](m proto.Message, f func(T)) {
	walk(m.ProtoReflect(), func(nested protoreflect.Message) {
		if found, ok := nested.Interface().(T); ok {
			f(found)
		}
	})
}

// walk visits all that is nested in a message, and then the message.
func walk(m protoreflect.Message, visit func(protoreflect.Message)) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.Message() == nil || !m.Has(f):
		case f.IsList():
			for list, j := m.Get(f).List(), 0; j < list.Len(); j++ {
				walk(list.Get(j).Message(), visit)
			}
		default:
			walk(m.Get(f).Message(), visit)
		}
	}
	visit(m)
}

func refusal(code parley.Code) *wire.ServerMessage {
	return &wire.ServerMessage{Error: &wire.Error{Code: uint32(code), Name: code.String()}}
}

// serve relays one connection. It passes on anything but a WebSocket as it is.
func (f *filter) serve(device, node net.Conn) {
	defer func() { _, _ = device.Close(), node.Close() }() // either side may be killed
	up, down := bufio.NewReader(device), bufio.NewReader(node)
	if start, _ := up.Peek(len("GET /ws")); string(start) != "GET /ws" {
		go relay(node, up)
		relay(device, down)
		return
	}
	if upgrade(device, node, up, down) != nil {
		return
	}
	go func() {
		_ = readFrames(up, true, func(frame wire.Frame) error { return f.relayRequests(device, node, frame) })
		_ = node.Close()
	}()
	_ = readFrames(down, false, func(frame wire.Frame) error {
		if frame.Opcode != wire.OpBinary {
			return writeFrame(device, frame, false)
		}
		messages, err := new(wire.ServerMessageDecoder).Decode(wire.Binary, frame.Payload)
		return errors.Join(err, f.deliver(device, messages...))
	})
}

// upgrade relays the WebSocket handshake without its offer of compression.
func upgrade(device, node io.Writer, up, down *bufio.Reader) error {
	q, err := http.ReadRequest(up)
	if err != nil {
		return err
	}
	q.Header.Del("Sec-WebSocket-Extensions")
	err = q.Write(node)
	for line := ""; err == nil && line != "\r\n"; {
		line, err = down.ReadString('\n')
		if err == nil {
			_, err = io.WriteString(device, line)
		}
	}
	return err
}

func (f *filter) relayRequests(device, node io.Writer, frame wire.Frame) error {
	if frame.Opcode != wire.OpBinary || f.answer == nil {
		return writeFrame(node, frame, true)
	}
	requests, err := new(wire.RequestDecoder).Decode(wire.Binary, frame.Payload)
	for _, q := range requests {
		f.mu.Lock()
		reply := f.answer(q)
		f.mu.Unlock()
		if reply == nil {
			err = errors.Join(err, writeFrame(node, wire.Frame{Opcode: wire.OpBinary, Payload: wire.AppendRequest(nil, wire.Binary, q)}, true))
		} else if q.Id != 0 {
			reply.ReplyTo = q.Id
			err = errors.Join(err, f.deliver(device, reply))
		}
	}
	return err
}

func (f *filter) deliver(device io.Writer, messages ...*wire.ServerMessage) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	var payload []byte
	for _, m := range messages {
		for _, m := range f.rewrite(m) {
			item, err := m.MarshalVT() // unlike AppendServerMessage, it allows several bodies
			if err != nil {
				return err
			}
			payload = append(binary.AppendUvarint(payload, uint64(len(item))), item...)
		}
	}
	if payload == nil {
		return nil
	}
	return writeFrame(device, wire.Frame{Opcode: wire.OpBinary, Payload: payload}, false)
}

// readFrames calls handle with each whole message and control frame, and a payload that it may keep.
func readFrames(from io.Reader, masked bool, handle func(wire.Frame) error) error {
	frames := wire.Reassembler{Limit: 16 << 20, Server: masked}
	var pending []byte
	for chunk := make([]byte, 64<<10); ; {
		frame, n, err := frames.Next(pending)
		pending = pending[n:]
		switch {
		case err != nil:
		case n == 0:
			n, err = from.Read(chunk)
			pending = append(pending, chunk[:n]...)
		case frame.Opcode != wire.OpContinuation:
			frame.Payload = slices.Clone(frame.Payload)
			err = handle(frame)
		}
		if err != nil {
			return err
		}
	}
}

// writeFrame uses a mask of zeros, which changes nothing.
func writeFrame(to io.Writer, frame wire.Frame, masked bool) error {
	header := wire.AppendHeader(nil, wire.Header{Fin: true, Opcode: frame.Opcode, Masked: masked, Length: len(frame.Payload)})
	_, err := to.Write(append(header, frame.Payload...))
	return err
}
