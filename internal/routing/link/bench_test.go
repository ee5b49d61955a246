package link

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// echo is a backend that acknowledges every request at once.
type echo struct {
	store
	reply wire.ServerMessage
}

func (e *echo) Submit(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
	for _, r := range requests {
		e.reply.ReplyTo = r.Id
		e.hub.Reply(session, &e.reply)
	}
	e.hub.Flush()
}

// window is a gateway that returns a credit for each batch of replies.
type window struct {
	*sockets
	replies int
	credits chan struct{}
}

const batchSize = 32

func (w *window) ReplyEncoded(wire.SessionID, []byte) error {
	w.replies++
	if w.replies%batchSize == 0 {
		<-w.credits
	}
	return nil
}

// BenchmarkPipelined sends 100-byte messages through both ends of a link, 1,024 at a time.
func BenchmarkPipelined(b *testing.B) {
	b.Run("version1/tcp", func(b *testing.B) { pipelined(b, 0, false) })
	b.Run("version2/tcp", func(b *testing.B) { pipelined(b, 1, false) })
	b.Run("version2/tls", func(b *testing.B) { pipelined(b, 1, true) })
}

func pipelined(b *testing.B, term uint64, secure bool) {
	backend := &echo{reply: wire.ServerMessage{Sent: &wire.Sent{Seq: 1000, Version: 1000, At: 1 << 50}}}
	backend.hub = NewHub(HubOptions{Term: term, Logger: quiet})
	backend.hub.Start(backend)
	server := httptest.NewUnstartedServer(backend.hub)
	dial := new(net.Dialer).DialContext
	if secure {
		server.StartTLS()
		dial = (&tls.Dialer{Config: server.Client().Transport.(*http.Transport).TLSClientConfig}).DialContext
	} else {
		server.Start()
	}
	l := NewUplink(func(ctx context.Context) (net.Conn, error) {
		return dial(ctx, "tcp", server.Listener.Addr().String())
	}, UplinkOptions{Hold: time.Duration(term) * time.Hour, Logger: quiet})
	w := &window{sockets: newSockets(), credits: make(chan struct{}, 1024/batchSize)}
	l.Start(w)
	defer func() { _, _ = l.Close(), backend.hub.Close(); server.Close() }()
	<-l.Joined()
	who := enter(b, l, session, "ann")
	requests := make([]*wire.Request, batchSize)
	for i := range requests {
		requests[i] = send(uint32(i+1), 5)
		requests[i].Send.Text = string(make([]byte, 100))
	}
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	for range (b.N + batchSize - 1) / batchSize {
		w.credits <- struct{}{}
		l.Submit(session, who, requests)
	}
	b.ReportMetric(float64(cpuTime()-before)/float64(b.N), "cpu-ns/op")
}

func cpuTime() int64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return u.Utime.Nano() + u.Stime.Nano()
}
