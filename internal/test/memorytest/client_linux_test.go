package memorytest

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/bench/benchtls"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

// patience is how long an input waits for a server that does not take it.
const patience = time.Second

// target is the server under load.
type target struct {
	*server.Process
	t   *testing.T
	tls *tls.Config
}

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// makeCertificate returns the server's flags for it.
func (s *target) makeCertificate() []string {
	key := check(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: time.Now().Add(time.Hour)}
	der := check(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: check(x509.MarshalPKCS8PrivateKey(key))})...)
	file := filepath.Join(s.t.TempDir(), "tls.pem")
	if err := os.WriteFile(file, both, 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.tls = benchtls.Trust(both)
	s.tls.CurvePreferences = []tls.CurveID{tls.X25519}
	return []string{"--tls-cert", file, "--tls-key", file}
}

// dial returns a connection with a small receive window, or nil if the server does not accept it.
func (s *target) dial(secure bool) net.Conn {
	dialer := net.Dialer{Timeout: 5 * patience, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10) })
	}}
	conn, err := dialer.Dial("tcp", s.Address)
	if err != nil {
		return nil
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	if secure {
		return tls.Client(conn, s.tls)
	}
	return conn
}

// offer writes to a connection that the server may refuse, close or leave unread.
func offer(conn net.Conn, b []byte) {
	if conn != nil {
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, _ = conn.Write(b)
		_ = conn.SetDeadline(time.Time{})
	}
}

func parallel(n int, f func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(n, 128) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				f(i)
			}
		})
	}
	workers.Wait()
}

func (s *target) restHead(request, user string) string {
	return request + " HTTP/1.1\r\nHost: chat\r\nContent-Type: application/json\r\nAuthorization: Bearer " +
		check(server.Token(s.Data, user)) + "\r\n"
}

// session is a WebSocket that is read only during a call.
type session struct {
	t      *testing.T
	conn   net.Conn
	reader *bufio.Reader
	frames wire.Reassembler
	unread []byte
	stream uint64
	id     uint32
}

func (s *target) connect(user string) (c *session) {
	check(0, server.Await(func() error {
		conn := s.dial(true)
		if conn == nil {
			return errors.New("cannot connect")
		}
		c = &session{t: s.t, conn: conn, reader: bufio.NewReader(conn), frames: wire.Reassembler{Limit: 4 << 20}}
		c.stream = uint64(time.Now().Unix())<<32 | 1 // see parley.StreamID
		_, _ = fmt.Fprintf(conn, "%sUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"+
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: %v\r\n\r\n", s.restHead("GET /ws", user), wire.Binary)
		response, err := http.ReadResponse(c.reader, nil) //nolint:bodyclose // the connection stays
		if err == nil && response.StatusCode != http.StatusSwitchingProtocols {
			err = errors.Join(errors.New(response.Status), conn.Close())
		}
		return err
	}))
	return c
}

func (s *target) connectMany(name string, count, devices int) []*session {
	sessions := make([]*session, count)
	parallel(count, func(i int) { sessions[i] = s.connect(fmt.Sprint(name, i/devices)) })
	return sessions
}

// call returns the reply to a request.
func (c *session) call(q *wire.Request) (*wire.ServerMessage, error) {
	c.id++
	q.Id = c.id
	_ = c.conn.SetDeadline(time.Now().Add(server.Patience))
	if _, err := c.conn.Write(message(q)); err != nil {
		return nil, err
	}
	for {
		f, err := c.next()
		if err != nil {
			return nil, err
		}
		if f.Opcode != wire.OpBinary {
			continue
		}
		messages, err := new(wire.ServerMessageDecoder).Decode(wire.Binary, f.Payload)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.ReplyTo == q.Id {
				return m, nil
			}
		}
	}
}

func (c *session) next() (wire.Frame, error) {
	for {
		f, n, err := c.frames.Next(c.unread)
		c.unread = c.unread[n:]
		if err != nil || n > 0 {
			return f, err
		}
		var b [4 << 10]byte
		n, err = c.reader.Read(b[:])
		if err != nil {
			return f, err
		}
		c.unread = append(c.unread, b[:n]...)
	}
}

// must repeats a request while the server is overloaded.
func (c *session) must(q *wire.Request) (reply *wire.ServerMessage) {
	err := server.Await(func() (err error) {
		reply, err = c.call(q)
		if err != nil {
			return errors.Join(server.ErrEnded, err)
		}
		if reply.Error.GetName() == "overloaded" {
			return parley.Overloaded
		}
		return nil
	})
	if err != nil || reply.Error != nil {
		c.t.Errorf("preparing the load: %v, %v", err, reply.GetError())
	}
	return reply
}

func (c *session) create() []byte {
	return c.must(&wire.Request{Create: &wire.Create{Title: "group"}}).GetState().GetConversation()
}

func text(conversation []byte, stream uint64, number uint32, body string) *wire.Send {
	return &wire.Send{Conversation: conversation, Stream: stream, Number: number, Kind: wire.Kind_KIND_TEXT, Text: body}
}

// frame is masked with zeros, which leaves the payload as it is.
func frame(op wire.Opcode, fin bool, payload []byte) []byte {
	return append(wire.AppendHeader(nil, wire.Header{Fin: fin, Opcode: op, Masked: true, Length: len(payload)}), payload...)
}

func message(q *wire.Request) []byte {
	return frame(wire.OpBinary, true, wire.AppendRequest(nil, wire.Binary, q))
}
