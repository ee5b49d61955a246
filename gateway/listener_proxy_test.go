package gateway

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/parleychat/parley/wire"
)

// logLines is a log destination that another goroutine can read.
type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

func TestProxyMisconfigurationIsLoggedAndCounted(t *testing.T) {
	const v1 = "PROXY TCP4 198.51.100.7 127.0.0.1 4000 80\r\n"
	for _, c := range []struct {
		name, header, want string
		options            ListenerOptions
	}{
		{"unlisted peer", proxyHeader("198.51.100.7:4000"), "not in --proxy-from", ListenerOptions{}},
		{"unlisted peer with version 1", v1, "not in --proxy-from", ListenerOptions{}},
		{"listed peer without a header", "", "enable version 2", ListenerOptions{ProxyFrom: loopback}},
		{"listed peer with version 1", v1, "enable version 2", ListenerOptions{ProxyFrom: loopback}},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := make(logLines, 8)
			c.options.Logger = slog.New(slog.NewTextHandler(log, nil))
			_, _, l := newListening(t, Options{}, c.options)
			_, _ = io.Copy(io.Discard, via(t, l.Addr().String(), c.header+handshakeOf("ann", wire.Binary, nil))) // until closed or reset
			if n := l.Stats().Proxy; n != 1 || len(log) != 1 {
				t.Fatalf("counted %d and logged %d lines, want 1 and 1", n, len(log))
			}
			if line := <-log; !strings.Contains(line, c.want) || !strings.Contains(line, "from=127.0.0.1:") {
				t.Errorf("logged %q, want %q and the peer's address", line, c.want)
			}
		})
	}
}
