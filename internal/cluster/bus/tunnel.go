package bus

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// The kinds of frame.
const (
	kindAccept byte = 1 + iota
	kindDirect
	kindData // without a payload, a ping
	kindClose
)

const (
	headerSize = 17
	// payloadMax applies unless the NATS server announces a smaller max_payload.
	payloadMax = 64<<10 - headerSize
	// window limits the bytes that are sent but not yet consumed. At 80 ms it allows 50 MB/s.
	window = 4 << 20

	pingEvery  = time.Second
	silenceMax = 5 * time.Second
)

// frame appends a header: the kind, the bytes sent before this frame, and the bytes consumed.
func frame(b []byte, kind byte, sent, consumed uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(append(b, kind), sent), consumed)
}

// tunnel copies between a connection and a NATS subject. NATS keeps the order of one sender's
// messages but may drop some. The tunnel then ends, as a broken TCP connection would, and the
// protocol above it repeats what was lost.
type tunnel struct {
	nats    *nats.Conn
	logger  *slog.Logger
	subject string
	ctx     context.Context
	cancel  context.CancelFunc
	answer  chan *nats.Msg // the answer to a dial
	started chan struct{}  // closed when peer and conn are set
	peer    string
	conn    net.Conn

	arrived  chan struct{} // signals that queued or ended has changed
	credited chan struct{} // signals that credit has changed

	sending sync.Mutex // held while a frame is published; guards sent and buffer
	sent    uint64
	buffer  []byte

	mu       sync.Mutex // guards below
	queued   []byte
	received uint64
	consumed uint64
	reported uint64 // the last consumed that was sent
	credit   uint64 // what the peer has consumed
	heard    time.Time
	ended    bool // the peer has closed, after queued
}

func newTunnel(conn *nats.Conn, logger *slog.Logger, subject string) *tunnel {
	t := &tunnel{
		nats: conn, logger: logger, subject: subject, answer: make(chan *nats.Msg, 1), started: make(chan struct{}),
		arrived: make(chan struct{}, 1), credited: make(chan struct{}, 1), heard: time.Now(),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// start gives the tunnel its two ends. It closes conn when it ends.
func (t *tunnel) start(peer string, conn net.Conn) {
	t.peer, t.conn = peer, conn
	context.AfterFunc(t.ctx, func() { _ = conn.Close() })
	close(t.started)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// receive never waits, because all tunnels share its goroutine.
func (t *tunnel) receive(m *nats.Msg) {
	select {
	case t.answer <- m:
	default:
	}
	if len(m.Data) < headerSize || m.Data[0] < kindData {
		return
	}
	offset, credit, payload := binary.LittleEndian.Uint64(m.Data[1:]), binary.LittleEndian.Uint64(m.Data[9:]), m.Data[headerSize:]
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || offset != t.received || offset+uint64(len(payload)) > t.consumed+window {
		t.cancel()
		return
	}
	t.queued, t.received = append(t.queued, payload...), offset+uint64(len(payload))
	t.credit, t.heard, t.ended = credit, time.Now(), m.Data[0] == kindClose
	signal(t.arrived)
	signal(t.credited)
}

// run returns when the tunnel has ended.
func (t *tunnel) run() {
	select {
	case <-t.started:
	case <-t.ctx.Done():
		return
	}
	var copying sync.WaitGroup
	copying.Go(t.copyIn)
	copying.Go(t.copyOut)
	pings := time.NewTicker(pingEvery)
	defer pings.Stop()
	for t.ctx.Err() == nil {
		select {
		case <-t.ctx.Done():
		case <-pings.C:
			t.mu.Lock()
			silent := time.Since(t.heard) > silenceMax
			t.mu.Unlock()
			t.send(kindData, nil)
			if silent {
				t.cancel()
			}
		}
	}
	copying.Wait()
	t.send(kindClose, nil)
}

func (t *tunnel) send(kind byte, payload []byte) {
	t.sending.Lock()
	defer t.sending.Unlock()
	t.mu.Lock()
	t.reported = t.consumed
	t.buffer = frame(t.buffer[:0], kind, t.sent, t.consumed)
	t.mu.Unlock()
	t.buffer, t.sent = append(t.buffer, payload...), t.sent+uint64(len(payload))
	err := t.nats.Publish(t.peer, t.buffer)
	if err != nil && t.ctx.Err() == nil && !errors.Is(err, nats.ErrReconnectBufExceeded) { // an outage is logged once
		t.logger.Warn("cannot publish to NATS; closing a connection between regions", "bytes", len(t.buffer), "err", err)
	}
	if err != nil {
		t.cancel()
	}
}

func (t *tunnel) copyOut() {
	defer t.cancel()
	buffer := make([]byte, payloadMax)
	for sent := uint64(0); t.ctx.Err() == nil; {
		t.mu.Lock()
		room := t.credit + window - sent
		t.mu.Unlock()
		if room == 0 {
			select {
			case <-t.credited:
			case <-t.ctx.Done():
			}
			continue
		}
		n, err := t.conn.Read(buffer[:min(room, payloadMax)])
		sent += uint64(n)
		for payload := range slices.Chunk(buffer[:n], max(int(t.nats.MaxPayload())-headerSize, 1)) {
			t.send(kindData, payload)
		}
		if err != nil {
			return
		}
	}
}

func (t *tunnel) copyIn() {
	defer t.cancel()
	for data, ended := []byte(nil), false; !ended; {
		select {
		case <-t.arrived:
		case <-t.ctx.Done():
			return
		}
		t.mu.Lock()
		data, t.queued, ended = t.queued, data[:0], t.ended
		t.mu.Unlock()
		if len(data) == 0 {
			continue
		}
		if _, err := t.conn.Write(data); err != nil {
			return
		}
		t.mu.Lock()
		t.consumed += uint64(len(data))
		due := t.consumed-t.reported >= window/4
		t.mu.Unlock()
		if due {
			t.send(kindData, nil)
		}
	}
}
