package node

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestProxyRefusesAPausedUploadAtOnce(t *testing.T) {
	store := httptest.NewServer(paced(func() {}, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusConflict)
	})))
	defer store.Close()
	for want, dial := range map[int]hostDial{
		http.StatusServiceUnavailable: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		http.StatusConflict: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, store.Listener.Addr().String())
		},
	} {
		t.Run(http.StatusText(want), func(t *testing.T) {
			g := &Gateway{}
			g.config.Logger = slog.New(slog.DiscardHandler)
			proxy := g.proxy(storeTransport(dial))
			// Without the deadlines of paced, an answer that waits for the body never comes.
			front := httptest.NewServer(blameBrokenBodies(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				closeSlowly(w)
				proxy.ServeHTTP(w, r)
			})))
			defer front.Close()
			conn, err := net.Dial("tcp", front.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(testenv.Timeout(20 * time.Second)))
			if _, err := io.WriteString(conn, "POST /v1/media HTTP/1.1\r\nHost: a\r\nContent-Length: 200000\r\n\r\nthe start"); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil || response.StatusCode != want {
				t.Fatalf("got %+v, %v", response, err)
			}
		})
	}
}
