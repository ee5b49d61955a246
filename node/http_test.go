package node

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/base/yield"
)

// pipes is a listener whose connections are in memory, so that a test has its own time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

// request has a handler answer the head of a request, whose connection is then used by talk.
// It returns when the handler has.
func request(t *testing.T, h http.HandlerFunc, head string, talk func(c net.Conn)) {
	t.Helper()
	at, ended := make(pipes), make(chan struct{})
	server := http.Server{Handler: deadlines(paced(yield.Turn, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(ended)
		h(w, r)
	})))}
	go func() { _ = server.Serve(at) }()
	here, there := net.Pipe()
	at <- there
	if _, err := io.WriteString(here, head+"\r\nHost: parley\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	var talking sync.WaitGroup
	talking.Go(func() { talk(here) })
	<-ended
	_ = here.Close()
	talking.Wait()
	_ = server.Close()
}

// TestAnswerTakesItsTime has a client wait for an answer for longer than a body may take to
// come. Gateways would pass on no file that takes so long if he were taken for gone.
func TestAnswerTakesItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		request(t, func(_ http.ResponseWriter, r *http.Request) {
			select {
			case <-r.Context().Done():
				t.Error("the client was taken for gone")
			case <-time.After(2 * bodyTimeout):
			}
		}, "GET / HTTP/1.1", func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	})
}

// TestSlowFiles has files move slowly, and not at all. Only those that have stopped are ended.
func TestSlowFiles(t *testing.T) {
	const size, minute = 4 << 20, time.Minute
	for _, c := range []struct {
		each int           // bytes that move in a second
		most time.Duration // until it is given up; 0: it arrives
	}{{0, minute}, {1 << 10, 0}, {6250, 0}, {32 << 10, 0}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			request(t, func(_ http.ResponseWriter, r *http.Request) {
				n, _ := io.Copy(io.Discard, r.Body)
				if took := time.Since(began); c.most > 0 && took > c.most || c.most == 0 && n < size {
					t.Errorf("%d bytes a second: %d came in %v", c.each, n, took)
				}
			}, fmt.Sprintf("PUT / HTTP/1.1\r\nContent-Length: %d", size), func(conn net.Conn) {
				for b := make([]byte, c.each); c.each > 0; time.Sleep(time.Second) {
					if _, err := conn.Write(b); err != nil {
						return
					}
				}
			})
			began = time.Now()
			request(t, func(w http.ResponseWriter, _ *http.Request) {
				n, err := 0, error(nil)
				for b := make([]byte, 32<<10); n < size && err == nil; n += len(b) {
					_, err = w.Write(b)
				}
				if took := time.Since(began); c.most > 0 && took > c.most || c.most == 0 && n < size {
					t.Errorf("%d bytes a second: %d went in %v", c.each, n, took)
				}
			}, "GET / HTTP/1.1", func(conn net.Conn) {
				for in := bufio.NewReader(conn); c.each > 0; time.Sleep(time.Second) {
					if _, err := in.Discard(c.each); err != nil {
						return
					}
				}
			})
		})
	}
}
