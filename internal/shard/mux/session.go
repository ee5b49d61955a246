// Package mux carries many streams over one connection. Each stream has its own flow control, and
// one write carries the frames of all. docs/internals/format/streams.md specifies the protocol.
package mux

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"time"
)

// A frame is a stream's ID (4 bytes), a kind (1), the payload's length (2) and the payload.
const (
	headerSize = 7
	payloadMax = 32 << 10
)

type kind uint8

const (
	kindPing   kind = iota
	kindOpen        // the target (2)
	kindAccept      // the answer to kindOpen, unless that is kindClose
	kindData
	kindCredit // how many more bytes the receiver takes (4)
	kindClose
)

const (
	pingEvery   = time.Second
	silentPings = 4 // intervals without a frame, after which the connection is closed

	// streamsMax limits the open streams of a session.
	streamsMax = 1 << 16
	// queueMax is how much may wait for the connection before writers do. It limits how long
	// a bulk transfer delays the other streams.
	queueMax = 256 << 10
)

var (
	// ErrRefused reports a target that the other side does not serve.
	ErrRefused = errors.New("the other side refused the stream")

	errSilent   = errors.New("the other side is silent")
	errProtocol = errors.New("stream protocol violation")
)

// Acceptor decides on a new stream, and must not wait. It returns nil to refuse the stream, or a
// function that takes it over on a goroutine of its own.
type Acceptor func(target uint16) func(*Stream)

// Stats are the counts of a session.
type Stats struct {
	Streams        int
	Frames, Writes uint64 // sent
}

// Session is one end of a connection. Only the end without an Acceptor opens streams.
type Session struct {
	conn   net.Conn
	accept Acceptor
	wake   chan struct{} // signals that queue is not empty
	done   chan struct{}

	mu       sync.Mutex // guards below, and the streams
	streams  map[uint32]*Stream
	last     uint32 // the newest stream's ID
	queue    []byte
	blocked  []*Stream // their writers wait for room in queue
	buffered int       // bytes that streams have received and nobody has read
	silence  int       // ping intervals since the last frame
	stats    Stats
	err      error
}

// NewSession returns a session that does nothing before Run. Closing conn must not block.
func NewSession(conn net.Conn, accept Acceptor) *Session {
	return &Session{conn: conn, accept: accept, wake: make(chan struct{}, 1), done: make(chan struct{}), streams: make(map[uint32]*Stream)}
}

// Run carries the streams until the connection fails or is closed, and returns why.
func (s *Session) Run() error {
	var running sync.WaitGroup
	running.Go(func() { s.fail(s.write()) })
	running.Go(func() { s.fail(s.ping()) })
	s.fail(s.read())
	running.Wait()
	return s.Err()
}

// Err returns why the session has ended, or nil.
func (s *Session) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Stats returns the counts so far.
func (s *Session) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Streams = len(s.streams)
	return s.stats
}

// fail ends the session. The first reason counts.
func (s *Session) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return
	}
	if errors.Is(err, io.EOF) { // only kindClose is the regular end of a stream
		err = io.ErrUnexpectedEOF
	}
	s.err = fmt.Errorf("connection to %v: %w", s.conn.RemoteAddr(), err)
	for _, st := range s.streams {
		st.end(s.err)
	}
	close(s.done)
	_ = s.conn.Close() // nothing depends on it
}

// Open returns a new stream once the other side has accepted it. ctx limits only the call.
func (s *Session) Open(ctx context.Context, target uint16) (*Stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil, s.err
	} else if len(s.streams) >= streamsMax {
		return nil, fmt.Errorf("the connection to %v has reached its limit of %d streams", s.conn.RemoteAddr(), streamsMax)
	}
	for s.last++; s.streams[s.last] != nil; {
		s.last++
	}
	st := s.add(s.last)
	s.send(st.id, kindOpen, binary.LittleEndian.AppendUint16(nil, target))
	defer context.AfterFunc(ctx, st.rouse)()
	for !st.accepted && st.err == nil && ctx.Err() == nil {
		st.readable.Wait()
	}
	if st.accepted {
		return st, nil
	}
	err := st.err
	st.close()
	if err == nil {
		return nil, ctx.Err()
	} else if errors.Is(err, io.EOF) {
		return nil, ErrRefused
	}
	return nil, err
}

func (s *Session) add(id uint32) *Stream {
	st := newStream(&s.mu)
	st.session, st.id, s.streams[id] = s, id, st
	return st
}

// send queues a frame. The caller holds the lock.
func (s *Session) send(id uint32, k kind, payload []byte) {
	if s.err != nil {
		return
	}
	if len(s.queue) == 0 {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	s.stats.Frames++
	s.queue = append(binary.LittleEndian.AppendUint32(s.queue, id), byte(k))
	s.queue = append(binary.LittleEndian.AppendUint16(s.queue, uint16(len(payload))), payload...)
}

func (s *Session) write() error {
	var batch []byte
	for {
		select {
		case <-s.wake:
		case <-s.done:
			return net.ErrClosed
		}
		runtime.Gosched() // streams that are ready to run add their frames first
		s.mu.Lock()
		batch, s.queue = s.queue, batch[:0]
		for _, st := range s.blocked {
			st.blocked = false
			st.writable.Broadcast()
		}
		clear(s.blocked)
		s.blocked = s.blocked[:0]
		s.stats.Writes++
		s.mu.Unlock()
		if _, err := s.conn.Write(batch); err != nil {
			return err
		}
	}
}

func (s *Session) ping() error {
	tick := time.NewTicker(pingEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-s.done:
			return net.ErrClosed
		}
		s.mu.Lock()
		s.silence++
		silent := s.silence > silentPings
		if len(s.queue) == 0 {
			s.send(0, kindPing, nil)
		}
		s.mu.Unlock()
		if silent {
			return errSilent
		}
	}
}

// read never waits for a stream: its credit limits what each one buffers.
func (s *Session) read() error {
	from := bufio.NewReaderSize(s.conn, 2*payloadMax)
	for {
		header, err := from.Peek(headerSize)
		if err != nil {
			return err
		}
		size := int(binary.LittleEndian.Uint16(header[5:]))
		if size > payloadMax {
			return fmt.Errorf("%w: a frame of %d bytes", errProtocol, size)
		}
		frame, err := from.Peek(headerSize + size)
		if err == nil {
			err = s.handle(binary.LittleEndian.Uint32(frame), kind(frame[4]), frame[headerSize:])
		}
		if err != nil {
			return err
		}
		_, _ = from.Discard(len(frame)) // they are buffered
	}
}

func (s *Session) handle(id uint32, k kind, payload []byte) error {
	var serve func(*Stream)
	if k == kindOpen && s.accept != nil && len(payload) == 2 {
		serve = s.accept(binary.LittleEndian.Uint16(payload))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence = 0
	switch st := s.streams[id]; {
	case s.err != nil:
		return s.err
	case k == kindPing:
	case st != nil:
		return st.receive(k, payload)
	case k != kindOpen: // this side has closed the stream
	case len(s.queue) > queueMax+streamsMax*4*headerSize:
		return fmt.Errorf("%w: it opens streams and does not read the answers", errProtocol)
	case serve == nil || len(s.streams) >= streamsMax:
		s.send(id, kindClose, nil)
	default:
		s.send(id, kindAccept, nil)
		go serve(s.add(id))
	}
	return nil
}
