package node

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"testing"
)

// Multipath TCP sockets reject the filter, and a shutdown then resets connecting clients.
func TestPublicPortsAcceptTheShutdownFilter(t *testing.T) {
	if err := start(t, t.TempDir(), nil).ports.door.control(dropNewConnections); err != nil {
		t.Errorf("single process: %v", err)
	}
	shared, err := ListenShared("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	d := newDoor(shared.(*net.TCPListener), slog.New(slog.NewTextHandler(&log, nil)))
	if err := d.control(dropNewConnections); err != nil {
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
