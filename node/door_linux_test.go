package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// checkPlainTCP does not attach the filter, because recent kernels need CAP_NET_ADMIN for that.
func checkPlainTCP(fd int) error {
	protocol, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PROTOCOL)
	if err == nil && protocol != unix.IPPROTO_TCP {
		return fmt.Errorf("the socket has protocol %d, not TCP", protocol)
	}
	return err
}

// Multipath TCP sockets reject the shutdown filter, and connecting clients are then reset.
func TestPublicPortsUsePlainTCP(t *testing.T) {
	if err := start(t, t.TempDir(), nil).ports.door.control(checkPlainTCP); err != nil {
		t.Errorf("single process: %v", err)
	}
	shared, err := ListenShared("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	d := newDoor(shared.(*net.TCPListener), slog.New(slog.NewTextHandler(&log, nil)))
	if err := d.control(checkPlainTCP); err != nil {
		t.Errorf("gateway: %v", err)
	}

	if err := d.Close(); err != nil { // makes the filter fail
		t.Fatal(err)
	}
	close(d.empty)
	if d.clear(); !strings.Contains(log.String(), "cannot hold back new connections") {
		t.Errorf("the failure was not logged: %q", &log)
	}
}
