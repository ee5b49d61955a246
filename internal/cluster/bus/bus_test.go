package bus

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/natstest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// The node's address is a closed port, so only a tunnel reaches it.
var node = fmt.Sprint("127.0.0.1:", must(child.FreePort()))

// start returns a bus in each region. The first serves an echo server as node, and under its own address.
func start(t *testing.T, settings ...string) (regions *natstest.Regions, buses [2]*Bus, echo string) {
	testenv.Require(t, "nats-server")
	t.Parallel()
	regions = must(natstest.Start(t.TempDir(), 4*time.Millisecond, settings...))
	t.Cleanup(regions.Close)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}()
		}
	}()
	for i, region := range []string{"eu", "us"} {
		buses[i] = must(Open(Options{Servers: regions.URLs[i], Region: region, Logger: slog.New(slog.DiscardHandler)}))
		t.Cleanup(buses[i].Close)
	}
	echo = listener.Addr().String()
	must(0, buses[0].Serve(node, echo))
	must(0, buses[0].Serve(echo, echo))
	return regions, buses, echo
}

func dial(t *testing.T, b *Bus) (conn net.Conn) {
	testenv.Await(t, func() (err error) {
		conn, err = b.Dial(t.Context(), node)
		return err
	})
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func checkEcho(t *testing.T, conn net.Conn, size int) {
	t.Helper()
	defer strict.Check(t)
	sent, got := make([]byte, size), make([]byte, size)
	must(rand.Read(sent))
	go func() { _, _ = conn.Write(sent) }()
	if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(sent, got) {
		t.Fatal("the echo differs", err)
	}
}

func TestTunnel(t *testing.T) {
	regions, buses, echo := start(t)
	conn := dial(t, buses[1])
	checkEcho(t, conn, 3*window)

	direct := must(buses[0].Dial(t.Context(), echo))
	if _, ok := direct.(*net.TCPConn); !ok || direct.Close() != nil {
		t.Errorf("a dial within the region gave a %T", direct)
	}

	regions.Cut(true)
	must(conn.Write([]byte("lost")))
	if _, err := buses[1].Dial(t.Context(), node); err == nil {
		t.Error("a dial crossed the cut")
	}
	regions.Cut(false)
	checkEcho(t, dial(t, buses[1]), 100)
	_, _ = conn.Write([]byte("after the gap"))
	if got, _ := io.ReadAll(conn); len(got) > 0 {
		t.Errorf("the tunnel went on after a loss: %q", got)
	}
}

func TestDeadlineAfterTheOtherEndHasClosed(t *testing.T) {
	_, buses, _ := start(t)
	conn := dial(t, buses[1])
	buses[1].Close()
	must(io.ReadAll(conn))
	soon := time.Now().Add(time.Minute)
	if err := errors.Join(conn.SetReadDeadline(soon), conn.SetDeadline(soon)); err != nil {
		t.Error("a reader with a buffer would lose its last bytes:", err)
	}
}

func TestFramesFitMaxPayload(t *testing.T) {
	_, buses, _ := start(t, "max_payload: 8192", "max_payload: 20000")
	checkEcho(t, dial(t, buses[1]), 10*payloadMax)
}

func TestFramesBeyondTheWindowOrAfterAGap(t *testing.T) {
	for name, m := range map[string][]byte{
		"gap":    append(frame(nil, kindData, 1, 0), 'x'),
		"window": append(frame(nil, kindData, 0, 0), make([]byte, window+1)...),
	} {
		tunnel := newTunnel(nil, nil, "")
		tunnel.receive(&nats.Msg{Data: m})
		if tunnel.ctx.Err() == nil || len(tunnel.queued) > 0 {
			t.Errorf("%s: the frame was accepted", name)
		}
	}
}
