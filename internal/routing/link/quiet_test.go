package link

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/mux"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// once is a listener with one connection.
type once struct{ net.Conn }

func (o *once) Accept() (conn net.Conn, err error) {
	conn, o.Conn = o.Conn, nil
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*once) Close() error   { return nil }
func (*once) Addr() net.Addr { return new(net.UnixAddr) }

// Without beats, what used to leave with the next one must still arrive.
func TestQuietLink(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s := &store{hub: NewHub(HubOptions{Term: 1, Logger: quiet, PushBytesMax: 1 << 20})}
		s.hub.Start(s)
		defer s.hub.Close()
		l, sockets := startUplink(t, func(context.Context) (net.Conn, error) {
			near, far := mux.Pipe()
			_ = (&http.Server{Handler: s.hub}).Serve(&once{far}) // it leaves the connection open
			return near, nil
		}, UplinkOptions{Hold: time.Hour})
		<-l.Joined()
		who := enter(t, l, 1, "ann")
		testenv.Eventually(t, "the session", func() bool { return s.hub.Online(who.User, 0) })
		push := func(size int) {
			s.hub.Push([]parley.UserID{who.User}, 0, &wire.ServerMessage{Message: &wire.Message{Text: strings.Repeat("x", size)}})
		}

		sockets.mu.Lock() // the gateway hangs
		for s.hub.Stats().PushesDropped == 0 {
			push(50_000)
			s.hub.Flush()
		}
		sockets.mu.Unlock()
		testenv.Eventually(t, "the notice of lost pushes", func() bool { return under(&sockets.mu, func() bool { return sockets.lost > 0 }) })
		push(1)
		testenv.Eventually(t, "a push that nobody has flushed", func() bool {
			return under(&sockets.mu, func() bool { return sockets.pushes[who.User][len(sockets.pushes[who.User])-1] == "x" })
		})
		l.Ended(1, who, parley.DeviceID{})
		testenv.Eventually(t, "the end of the session", func() bool { return s.present() == 0 })
		if n := l.Stats().Links; n != 1 {
			t.Errorf("%d links", n)
		}
	})
}

// A shard that hangs uses up the time of a sync's checks, and the other answers must still count.
func TestAnsweredCheckOutlastsTheTimeout(t *testing.T) {
	l := NewUplink(nil, UplinkOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 32 {
		id, answer := l.newCall()
		l.answerCall(id, authenticated{cursor: []byte{1}})
		if (Check{up: l, call: id, answer: answer}).Wait(ctx) == nil {
			t.Fatal("an answer was dropped")
		}
	}
}
