package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// stream sends the raft messages of all shards to one address, and reconnects as needed.
type stream struct {
	server       *Server
	address      string
	limit        int
	some, redial chan struct{}

	mu     sync.Mutex // guards below
	queue  []envelope
	bytes  map[shard.ID]int
	held   map[shard.ID]held
	timer  oneshot.Timer // calls release
	failed error         // the last dial
}

// held is a shard's messages that may wait. They leave with its next other message, or after holdMax.
type held struct {
	messages []*replica.Message
	bytes    int
}

type envelope struct {
	shard   shard.ID
	message *replica.Message
}

const (
	redialMin = 4 * time.Millisecond
	redialMax = 250 * time.Millisecond

	holdMax = 20 * time.Millisecond

	// writeTarget is the size up to which messages share a write.
	writeTarget = 256 << 10
)

func (s *Server) startStream(ctx context.Context, address string, limit int) *stream {
	st := &stream{
		server:  s,
		address: address,
		limit:   limit,
		some:    make(chan struct{}, 1),
		redial:  make(chan struct{}, 1),
		bytes:   make(map[shard.ID]int),
		held:    make(map[shard.ID]held),
	}
	st.timer = oneshot.New(st.release)
	s.running.Go(func() { st.run(ctx) })
	return st
}

func (s *stream) add(id shard.ID, m *replica.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.held[id]
	if n := len(h.messages); n > 0 && h.messages[n-1].Notice {
		h.messages[n-1], h.messages = nil, h.messages[:n-1]
	}
	if m.MayWait && h.bytes+m.Size() < writeTarget {
		s.held[id] = held{append(h.messages, m), h.bytes + m.Size()}
		s.timer.Start(holdMax)
		return
	}
	for _, earlier := range h.messages {
		s.enqueue(id, earlier)
	}
	delete(s.held, id)
	s.enqueue(id, m)
}

// release sends all that is held.
func (s *stream) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, h := range s.held {
		for _, m := range h.messages {
			s.enqueue(id, m)
		}
	}
	clear(s.held)
	s.timer.Stop()
}

// enqueue drops the message if the shard's part of the queue is full. Raft sends again what is needed.
func (s *stream) enqueue(id shard.ID, m *replica.Message) {
	if size := m.Size() + s.bytes[id]; size <= s.limit {
		s.queue, s.bytes[id] = append(s.queue, envelope{id, m}), size
		signal(s.some)
	}
}

// take returns the queue, and replaces it by an empty one.
func (s *stream) take(empty []envelope) (queue []envelope) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, s.queue = s.queue, empty
	clear(s.bytes)
	return queue
}

func (s *stream) problem() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

func (s *stream) run(ctx context.Context) {
	for wait, refused := time.Duration(0), 0; ; {
		select {
		case <-time.After(wait):
		case <-s.redial:
		case <-ctx.Done():
			return
		}
		c, _, err := s.server.dial(ctx, s.server.opts.Logger, s.address, s.server.hello(request{Purpose: forRaft}))
		s.mu.Lock()
		s.failed = err
		s.mu.Unlock()
		wait = backoff(wait, err)
		if err == nil {
			began := time.Now()
			s.write(ctx, c)
			if time.Since(began) > redialMax {
				wait = 0
			}
		} else {
			s.take(nil)
		}
		if errors.Is(err, ErrWrongNode) { // not cut short by redial, with which such nodes would keep each other dialling
			timing.Sleep(ctx, redialMax)
			wait = 0
		}
		// Every refusal is reported, because a last message of the member may arrive after the first.
		if isGone(err) {
			refused++
		} else {
			refused = 0
		}
		if refused >= 2 {
			s.server.node.Unreachable(s.address)
		}
	}
}

// backoff returns the time to wait before the next dial.
func backoff(last time.Duration, err error) time.Duration {
	if refusal(err) != nil {
		return 4 * redialMax
	}
	return min(max(2*last, redialMin), redialMax)
}

// isGone reports whether a dial has shown that no replica runs at the address. A proxy in
// front of a dead process accepts the connection and closes it.
func isGone(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, io.EOF) || errors.Is(err, errNotRunning)
}

// write sends the queue until the connection fails.
func (s *stream) write(ctx context.Context, c *Conn) {
	// The receiver's pings show that bytes arrive, so a write may take as long as it needs.
	c.timeout = silenceMax
	if c.conn.SetWriteDeadline(time.Time{}) != nil {
		c.Close()
		return
	}
	broken := make(chan struct{})
	go func() {
		s.readBack(c)
		c.Close()
		close(broken)
	}()
	defer func() { c.Close(); <-broken }()
	defer context.AfterFunc(ctx, c.Close)()
	pings := time.NewTicker(pingInterval)
	defer pings.Stop()
	var queue []envelope
	var out []byte
	for {
		select {
		case <-s.some:
		case <-pings.C:
			out = binary.LittleEndian.AppendUint32(out, 0)
		case <-broken:
			return
		}
		queue = s.take(queue[:0])
		if len(queue) > 0 {
			pings.Reset(pingInterval)
		}
		for i := 0; i < len(queue) || len(out) > 0; out = out[:0] {
			for ; i < len(queue) && len(out) < writeTarget; i++ {
				out, queue[i] = appendMessage(out, queue[i]), envelope{}
			}
			if _, err := c.conn.Write(out); err != nil {
				return
			}
		}
	}
}

// readBack reports the shards that the other node does not run, until its pings stop.
func (s *stream) readBack(c *Conn) {
	for {
		frame, err := c.ReadFrame()
		if err != nil || len(frame) != shardSize {
			return
		}
		if t := s.server.transports()[shard.ID(binary.LittleEndian.Uint16(frame))]; t != nil {
			t.group.Unreachable(s.address)
		}
	}
}

// appendMessage appends a frame. A message that cannot be encoded is dropped.
func appendMessage(out []byte, e envelope) []byte {
	framed, err := e.message.Append(binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint32(out, 0), uint16(e.shard)))
	if err != nil {
		return out
	}
	binary.LittleEndian.PutUint32(framed[len(out):], uint32(len(framed)-len(out)-frameHeaderSize))
	return framed
}
