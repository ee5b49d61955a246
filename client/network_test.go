package client

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wire"
)

// conditions describe a simulated link and the servers behind it.
type conditions struct {
	perByte            time.Duration
	login, reply, pong time.Duration // the server's delays
	padding            int           // bytes added to each reply
}

const slowLink = time.Second / 6250 // per byte, at 50 kbit/s

// network simulates the servers behind a balancer, in a synctest bubble.
type network struct {
	t    *testing.T
	file string // what the servers send and expect over HTTP

	conditions atomic.Pointer[conditions]
	dials      atomic.Int64
	frozenTo   atomic.Int64 // the connections up to this number carry nothing
	sent       atomic.Int64 // bytes from the client
	stored     atomic.Int64 // bytes of the file
	seq        atomic.Uint64
}

func (n *network) dial(context.Context, string, string) (net.Conn, error) {
	number := n.dials.Add(1)
	client, near := net.Pipe()
	far, server := net.Pipe()
	go n.carry(number, near, far, &n.sent)
	go n.carry(number, far, near, new(atomic.Int64))
	go n.serve(server)
	return client, nil
}

// carry is one direction of a connection. Its buffer hides the link's rate from the writer, as a kernel's does.
func (n *network) carry(number int64, from, to net.Conn, count *atomic.Int64) {
	packets := make(chan []byte, 256)
	go func() {
		defer close(packets)
		for {
			packet := make([]byte, 1400)
			size, err := from.Read(packet)
			if err != nil {
				return
			}
			count.Add(int64(size))
			packets <- packet[:size]
		}
	}()
	for packet := range packets {
		timing.Sleep(n.t.Context(), time.Duration(len(packet))*n.conditions.Load().perByte)
		if number > n.frozenTo.Load() {
			_, _ = to.Write(packet)
		}
	}
	if number <= n.frozenTo.Load() {
		<-n.t.Context().Done()
	}
	to.Close()
}

func (n *network) serve(socket net.Conn) {
	defer socket.Close()
	r := bufio.NewReader(socket)
	q, err := http.ReadRequest(r)
	if err != nil {
		return
	}
	if key := q.Header.Get("Sec-WebSocket-Key"); key != "" {
		time.Sleep(n.conditions.Load().login)
		_, _ = fmt.Fprintf(socket, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Sec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n", wire.AcceptKey(key), wire.Binary)
		n.serveSession(socket)
		return
	}
	body, err := io.ReadAll(q.Body)
	if err == nil && len(body) > 0 {
		if string(body) != n.file {
			n.t.Error("the uploaded file differs")
		}
		n.stored.Store(int64(len(body)))
	}
	time.Sleep(n.conditions.Load().reply)
	if q.Method != http.MethodGet {
		_, _ = fmt.Fprintf(socket, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\nUpload-Offset: %d\r\n\r\n", n.stored.Load())
		return
	}
	_, _ = fmt.Fprintf(socket, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(n.file), n.file)
}

func (n *network) serveSession(socket net.Conn) {
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, cancel := context.WithCancel(n.t.Context())
	defer cancel()
	write := func(delay time.Duration, op wire.Opcode, payload []byte) {
		writing.Go(func() {
			if timing.Sleep(ctx, delay) {
				_, _ = socket.Write(append(wire.AppendHeader(nil, wire.Header{Fin: true, Opcode: op, Length: len(payload)}), payload...))
			}
		})
	}
	say := func(delay time.Duration, m *wire.ServerMessage) {
		write(delay, wire.OpBinary, wire.AppendServerMessage(nil, wire.Binary, m))
	}
	say(0, &wire.ServerMessage{Welcome: &wire.Welcome{User: "ann", Stream: 7, Incarnation: 1, HeartbeatMs: 30_000, BodyMax: 60 << 10}})
	writing.Go(func() {
		for timing.Sleep(ctx, 30*time.Second) {
			say(0, &wire.ServerMessage{Check: &wire.Check{}})
		}
	})
	in := &Conn{socket: socket, frames: wire.Reassembler{Server: true}, buffer: make([]byte, readBuffer)}
	for {
		frame, err := in.frame()
		if err != nil || frame.Opcode == wire.OpClose {
			return
		}
		if frame.Opcode == wire.OpPing {
			write(n.conditions.Load().pong, wire.OpPong, nil)
			continue
		}
		requests, err := new(wire.RequestDecoder).Decode(wire.Binary, frame.Payload)
		if err != nil {
			n.t.Error(err)
		}
		for _, q := range requests {
			say(n.conditions.Load().reply, n.replyTo(q))
		}
	}
}

func (n *network) replyTo(q *wire.Request) *wire.ServerMessage {
	m := &wire.ServerMessage{ReplyTo: q.Id}
	switch {
	case q.Sync != nil:
		m.SyncPage = &wire.SyncPage{States: []*wire.State{state(1, 0, 1, 0, 0, 0)}, Cursor: []byte{1}, Incarnation: 1}
	case q.Send != nil:
		seq := n.seq.Add(1)
		m.Sent = &wire.Sent{Seq: seq, Version: seq + 1}
	case q.Upload != nil || q.Download != nil:
		m.Ticket = &wire.Ticket{Media: make([]byte, 16), Url: "/file" + strings.Repeat("x", n.conditions.Load().padding)}
	default:
		m.Done = &wire.Done{}
	}
	return m
}
