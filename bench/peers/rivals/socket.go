package rivals

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
)

// socket is a client's end of a WebSocket. It does little, so that the machine is
// left to the server: many messages are written at once, and masked with zeros, which
// costs the server what any mask does.
type socket struct {
	tcp  net.Conn
	in   *bufio.Reader
	rest int    // of the frame that Read is in
	held []byte // the message that next returned

	mu  sync.Mutex // guards writes: pings are answered by who reads
	out []byte
}

// The kinds of frames.
const (
	textFrame   = 1
	binaryFrame = 2
	closeFrame  = 8
	pingFrame   = 9
	pongFrame   = 10
)

// socketBuffer holds what a wake-up brings.
const socketBuffer = 16 << 10

// dialSocket shakes hands at ws://address/path. Further fields of the header may be
// given as lines. A deadline of the context is that of the whole connection.
func dialSocket(ctx context.Context, address, path, protocol string, fields ...string) (*socket, error) {
	tcp, err := dialTCP(ctx, address)
	if err != nil {
		return nil, err
	}
	s := &socket{tcp: tcp, in: bufio.NewReaderSize(tcp, socketBuffer)}
	head := []string{
		"GET " + path + " HTTP/1.1", "Host: " + address, "Upgrade: websocket", "Connection: Upgrade",
		"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: c2lkZSBieSBzaWRlIDE2Yg==",
	}
	if protocol != "" {
		head = append(head, "Sec-WebSocket-Protocol: "+protocol)
	}
	head = append(append(head, fields...), "", "")
	if _, err := io.WriteString(tcp, strings.Join(head, "\r\n")); err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	answer, err := http.ReadResponse(s.in, nil)
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	if answer.StatusCode != http.StatusSwitchingProtocols {
		b, _ := io.ReadAll(io.LimitReader(answer.Body, 200))
		return nil, errors.Join(fmt.Errorf("handshake: %s %s", answer.Status, b), tcp.Close())
	}
	return s, nil
}

// dialTCP gives the connection the deadline of the context.
func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	tcp, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		err = tcp.SetDeadline(deadline)
	}
	return tcp, err
}

// add appends a frame to what the next flush writes.
func (s *socket) add(kind byte, payload []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out = append(s.out, 0x80|kind)
	switch n := len(payload); {
	case n < 126:
		s.out = append(s.out, 0x80|byte(n))
	case n < 1<<16:
		s.out = binary.BigEndian.AppendUint16(append(s.out, 0x80|126), uint16(n))
	default:
		s.out = binary.BigEndian.AppendUint64(append(s.out, 0x80|127), uint64(n))
	}
	s.out = append(append(s.out, 0, 0, 0, 0), payload...)
}

func (s *socket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.tcp.Write(s.out)
	s.out = s.out[:0]
	return err
}

// write is add and flush.
func (s *socket) write(kind byte, payload []byte) error {
	s.add(kind, payload)
	return s.flush()
}

// frame is the header of one.
type frame struct {
	kind byte
	last bool // of its message
	head int  // bytes of the header
	size int  // bytes of the payload
}

// parseFrame reads a header; its head is 0 where b does not hold all of it.
func parseFrame(b []byte) frame {
	if len(b) < 2 {
		return frame{}
	}
	f := frame{kind: b[0] & 0xf, last: b[0]&0x80 != 0, head: 2, size: int(b[1] & 0x7f)}
	switch {
	case f.size == 126 && len(b) >= 4:
		f.head, f.size = 4, int(binary.BigEndian.Uint16(b[2:]))
	case f.size == 127 && len(b) >= 10:
		f.head, f.size = 10, int(binary.BigEndian.Uint64(b[2:]))
	case f.size >= 126:
		f.head = 0
	}
	return f
}

// header reads up to the payload of the next frame with data, and answers pings.
func (s *socket) header() (frame, error) {
	for {
		var f frame
		for need := 2; f.head == 0; need++ {
			b, err := s.in.Peek(need)
			if err != nil {
				return f, err
			}
			f = parseFrame(b)
		}
		if _, err := s.in.Discard(f.head); err != nil || f.kind < closeFrame {
			return f, err
		}
		if err := s.control(f); err != nil {
			return f, err
		}
	}
}

// control reads the payload of a frame without data, and does what it wants.
func (s *socket) control(f frame) error {
	payload := make([]byte, f.size)
	if _, err := io.ReadFull(s.in, payload); err != nil {
		return err
	}
	switch f.kind {
	case closeFrame:
		return fmt.Errorf("the server closed the connection: %q", payload)
	case pingFrame:
		return s.write(pongFrame, payload)
	}
	return nil
}

// next waits for a message. It is valid until the next one.
func (s *socket) next() ([]byte, error) {
	s.held = s.held[:0]
	for {
		f, err := s.header()
		if err != nil {
			return nil, err
		}
		start := len(s.held)
		s.held = append(s.held, make([]byte, f.size)...)
		if _, err := io.ReadFull(s.in, s.held[start:]); err != nil || f.last {
			return s.held, err
		}
	}
}

// Read is for protocols that take a WebSocket as a stream of bytes.
func (s *socket) Read(b []byte) (int, error) {
	for s.rest == 0 {
		f, err := s.header()
		if err != nil {
			return 0, err
		}
		s.rest = f.size
	}
	n, err := s.in.Read(b[:min(len(b), s.rest)])
	s.rest -= n
	return n, err
}

// more says whether a whole frame with data has arrived, so that to read it is not
// to wait.
func (s *socket) more() bool {
	for s.rest == 0 {
		b, err := s.in.Peek(s.in.Buffered())
		f := parseFrame(b)
		if err != nil || f.head == 0 || len(b) < f.head+f.size {
			return false
		}
		if f.kind < closeFrame {
			return true
		}
		if _, err := s.in.Discard(f.head); err != nil || s.control(f) != nil {
			return false // the next read fails, too
		}
	}
	return true
}

func (s *socket) close() error { return s.tcp.Close() }
