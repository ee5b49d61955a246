package gateway

import (
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

const pageRequest = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

func TestIdleTimeoutClosesAConnection(t *testing.T) {
	conn := local(t, servePages(t, ListenerOptions{IdleTimeout: time.Millisecond}))
	if _, err := io.WriteString(conn, pageRequest); err != nil {
		t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(testenv.Patience)); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(conn); err != nil || len(answer) == 0 {
		t.Errorf("got %q, %v; want an answer and then the end", answer, err)
	}
}

func TestIdleConnectionsMakeRoomForTheirAddress(t *testing.T) {
	addr := servePages(t, ListenerOptions{ProxyFrom: loopback, AddressMax: 1})
	status := func(conn net.Conn) int {
		_, response := ask(t, conn, pageRequest)
		return response.StatusCode
	}
	other := via(t, addr, proxyHeader("203.0.113.2:1"))
	idle := via(t, addr, proxyHeader("203.0.113.1:1"))
	if status(other) != http.StatusOK || status(idle) != http.StatusOK {
		t.Fatal("the first connection of an address is refused")
	}
	testenv.Eventually(t, "the place of the idle connection", func() bool {
		conn := via(t, addr, proxyHeader("203.0.113.1:2"))
		defer func() { _ = conn.Close() }()
		return status(conn) == http.StatusOK
	})
	if _, err := idle.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the idle connection is still open: %v", err)
	}
	if status(other) != http.StatusOK {
		t.Error("the connection of another address is refused")
	}
}
