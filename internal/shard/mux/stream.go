package mux

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// A stream's window is how much the other side may send beyond what has been read. It doubles
// with each renewal: credit cannot be taken back, so a slow reader must not get much.
const (
	windowFirst = 128 << 10
	windowMax   = 2 << 20
	// bufferedMax is how much a session's streams may hold before their windows shrink to windowFirst.
	bufferedMax = 32 << 20
	// pooledMax is the largest buffer that is reused. A link under bulk load receives this much between two reads.
	pooledMax = 1 << 20
)

// buffers holds those of the streams that have nothing to read.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Stream is a net.Conn that has no goroutine, and no buffer or timer while it is idle. It fails
// when the other process goes silent, so its users need no heartbeats.
type Stream struct {
	session *Session // nil for a pipe
	id      uint32
	other   *Stream // of a pipe

	writing sync.Mutex // keeps the parts of one Write together

	mu                 *sync.Mutex // the session's or the pipe's; guards below
	readable, writable sync.Cond
	readBy, writeBy    deadline
	in                 *bytes.Buffer // nil if it would be empty
	credit             int           // bytes that this side may send
	granted            int           // bytes that the other side may send
	window             int
	accepted           bool
	blocked            bool // it is in session.blocked
	closed             bool
	err                error // why nothing more arrives
	unbind             func() bool
	scratch            [4]byte
}

func newStream(mu *sync.Mutex) *Stream {
	s := &Stream{mu: mu, credit: windowFirst, granted: windowFirst, window: windowFirst}
	s.readable.L, s.writable.L = mu, mu
	return s
}

// Pipe returns the two ends of a stream within this process.
func Pipe() (a, b *Stream) {
	mu := new(sync.Mutex)
	a, b = newStream(mu), newStream(mu)
	a.other, b.other = b, a
	return a, b
}

func (s *Stream) send(k kind, payload []byte) {
	if s.session != nil {
		s.session.send(s.id, k, payload)
	} else if !s.other.closed {
		_ = s.other.receive(k, payload) // this end keeps to the protocol
	}
}

func (s *Stream) receive(k kind, payload []byte) error {
	switch {
	case k == kindData && len(payload) > 0 && len(payload) <= s.granted:
		if s.in == nil {
			s.in = buffers.Get().(*bytes.Buffer)
		}
		s.in.Write(payload)
		s.granted -= len(payload)
		s.account(len(payload))
		s.readable.Broadcast()
	case k == kindCredit && len(payload) == 4:
		s.credit += int(binary.LittleEndian.Uint32(payload))
		s.writable.Broadcast()
	case k == kindAccept:
		s.accepted = true
		s.readable.Broadcast()
	case k == kindClose:
		s.end(io.EOF)
	default:
		return fmt.Errorf("%w: kind %d with %d bytes, and a credit of %d", errProtocol, k, len(payload), s.granted)
	}
	return nil
}

func (s *Stream) account(buffered int) {
	if s.session != nil {
		s.session.buffered += buffered
	}
}

// end fails writes, and reads once the buffer is empty.
func (s *Stream) end(err error) {
	if s.err == nil {
		s.err = err
		if s.session != nil {
			delete(s.session.streams, s.id)
		}
	}
	s.readable.Broadcast()
	s.writable.Broadcast()
}

// rouse makes the waiting callers check their conditions.
func (s *Stream) rouse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readable.Broadcast()
	s.writable.Broadcast()
}

// Read implements net.Conn.
func (s *Stream) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case s.readBy.passed():
			return 0, os.ErrDeadlineExceeded
		case s.in != nil:
			return s.take(b), nil
		case s.err != nil:
			return 0, s.err
		}
		s.readBy.wait(s, &s.readable)
	}
}

// take reads from the buffer, and renews the other side's credit once half of it is used.
func (s *Stream) take(b []byte) int {
	n, _ := s.in.Read(b) // it is not empty
	left := s.in.Len()
	s.account(-n)
	if left == 0 {
		s.dropBuffer()
	}
	next := min(2*s.window, windowMax)
	if s.session == nil || s.session.buffered > bufferedMax {
		s.window, next = windowFirst, windowFirst
	}
	if left+s.granted <= s.window/2 && s.err == nil {
		s.window = next
		more := next - left - s.granted
		s.granted += more
		s.send(kindCredit, binary.LittleEndian.AppendUint32(s.scratch[:0], uint32(more)))
	}
	return n
}

func (s *Stream) dropBuffer() {
	s.account(-s.in.Len())
	s.in.Reset()
	if s.in.Cap() <= pooledMax {
		buffers.Put(s.in)
	}
	s.in = nil
}

// Write implements net.Conn.
func (s *Stream) Write(b []byte) (n int, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return n, net.ErrClosed
		case s.err == io.EOF: //nolint:errorlint // it is never wrapped
			return n, io.ErrClosedPipe
		case s.err != nil:
			return n, s.err
		case s.writeBy.passed():
			return n, os.ErrDeadlineExceeded
		}
		n += s.put(b[n:])
		if n == len(b) {
			return n, nil
		}
		if s.credit > 0 && !s.blocked {
			s.blocked, s.session.blocked = true, append(s.session.blocked, s)
		}
		s.writeBy.wait(s, &s.writable)
	}
}

// TryWrite writes as much as it can without waiting. It must not be called during a Write.
func (s *Stream) TryWrite(b []byte) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return 0
	}
	return s.put(b)
}

// smallMax is the largest write that passes the writers who wait for room in the session's queue.
const smallMax = 4 << 10

func (s *Stream) put(b []byte) (n int) {
	room := queueMax
	if len(b) <= smallMax {
		room *= 2
	}
	for n < len(b) && s.credit > 0 && (s.session == nil || len(s.session.queue) < room) {
		size := min(len(b)-n, s.credit, payloadMax)
		s.credit -= size
		s.send(kindData, b[n:n+size])
		n += size
	}
	return n
}

// Close implements net.Conn. The other side reads what was written before.
func (s *Stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.close()
	return nil
}

func (s *Stream) close() {
	if s.err == nil {
		s.send(kindClose, nil)
	}
	s.closed = true
	if s.in != nil {
		s.dropBuffer()
	}
	s.end(net.ErrClosed)
	s.readBy.set(time.Time{})
	s.writeBy.set(time.Time{})
	if s.unbind != nil {
		s.unbind()
	}
}

// CloseWith closes the stream when ctx ends. It may be called once.
func (s *Stream) CloseWith(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unbind = context.AfterFunc(ctx, func() { _ = s.Close() }) // it never fails
}

var pipeAddr = &net.UnixAddr{Name: "local", Net: "unix"}

// LocalAddr implements net.Conn.
func (s *Stream) LocalAddr() net.Addr {
	if s.session == nil {
		return pipeAddr
	}
	return s.session.conn.LocalAddr()
}

// RemoteAddr implements net.Conn. It is the same for all streams of a session, and for all pipes.
func (s *Stream) RemoteAddr() net.Addr {
	if s.session == nil {
		return pipeAddr
	}
	return s.session.conn.RemoteAddr()
}

// SetDeadline implements net.Conn.
func (s *Stream) SetDeadline(t time.Time) error {
	_ = s.SetReadDeadline(t) // it never fails
	return s.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (s *Stream) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readBy.set(t)
	s.readable.Broadcast()
	return nil
}

// SetWriteDeadline implements net.Conn.
func (s *Stream) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writeBy.set(t)
	s.writable.Broadcast()
	return nil
}

// deadline runs a timer only for a caller that has to wait.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) set(at time.Time) {
	d.at = at
	if d.timer != nil {
		d.timer.Stop()
	}
}

func (d *deadline) passed() bool { return !d.at.IsZero() && time.Until(d.at) <= 0 }

func (d *deadline) wait(s *Stream, c *sync.Cond) {
	switch {
	case d.at.IsZero():
	case d.timer == nil:
		d.timer = time.AfterFunc(time.Until(d.at), s.rouse)
	default:
		d.timer.Reset(time.Until(d.at))
	}
	c.Wait()
}
