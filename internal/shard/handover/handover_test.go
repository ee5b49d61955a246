package handover

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// leader is a transport that calls a handler.
type leader http.HandlerFunc

func (l leader) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	l(w, r)
	return w.Result(), nil
}

func TestRequestsAreExecutedAtMostOnce(t *testing.T) {
	long := strings.Repeat("x", bodyMax+10)
	for name, c := range map[string]struct {
		body            string
		chunked, stream bool
		kept            int64
		closed          time.Duration
		want            int
	}{
		"no body":          {closed: time.Second, want: 1},
		"a body":           {body: "hello", closed: time.Second, want: 1},
		"chunked":          {body: "hello", chunked: true, closed: time.Second, want: 1},
		"no next leader":   {body: "hello", closed: time.Minute},
		"an upload":        {body: "hello", stream: true, closed: time.Second},
		"no memory":        {body: "hello", kept: keptMax, closed: time.Second},
		"too long":         {body: long, closed: time.Second},
		"long and chunked": {body: long, chunked: true, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var gate Gate
			if c.closed > 0 {
				gate.Close(t.Context(), 0)
				defer time.AfterFunc(c.closed, gate.Open).Stop()
			}
			executed := 0
			execute := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				executed++
				if body, err := io.ReadAll(r.Body); err != nil || string(body) != c.body {
					t.Errorf("%s: the leader read %d bytes: %v", name, len(body), err)
				}
				w.WriteHeader(http.StatusServiceUnavailable) // it may have taken effect
			})
			transport := Transport{Hold: 4 * time.Second, Stream: c.stream}
			transport.Next = leader(func(w http.ResponseWriter, r *http.Request) { gate.Serve(w, r, execute) })
			transport.kept.Store(c.kept)
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(c.body))
			if c.chunked {
				r.ContentLength = -1
			} else if c.body == "" {
				r.Body = http.NoBody
			}
			if _, err := transport.RoundTrip(r); executed != c.want || (err == nil) != (c.want == 1) || transport.kept.Load() != c.kept {
				t.Errorf("%s: executed %d times, want %d; %d bytes kept; %v", name, executed, c.want, transport.kept.Load(), err)
			}
		})
	}
}

func TestFailedPollIsSentThreeTimes(t *testing.T) {
	sent := 0
	transport := Transport{Next: leader(func(w http.ResponseWriter, _ *http.Request) {
		sent++
		w.WriteHeader(http.StatusServiceUnavailable)
	})}
	if _, err := transport.RoundTrip(httptest.NewRequest(http.MethodGet, FeedPath, nil)); err != nil || sent != 3 {
		t.Errorf("sent %d times: %v", sent, err)
	}
}

func TestCloseWaitsForRequests(t *testing.T) {
	for _, takes := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			var gate Gate
			go gate.Serve(nil, nil, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(takes) }))
			synctest.Wait()
			began := time.Now()
			gate.Close(t.Context(), 2*time.Second)
			if got := time.Since(began).Round(time.Second); got != min(takes, 2*time.Second) {
				t.Errorf("waited %v for a request of %v", got, takes)
			}
			time.Sleep(takes)
		})
	}
}

func TestDismissRefusesOnlyWhatIsNotExecuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request was executed") })}
		idle, refused := Follow(server), make(chan bool, 2)
		connect := func() net.Conn {
			near, far := net.Pipe()
			go func() {
				r, err := http.ReadResponse(bufio.NewReader(far), nil)
				refused <- err == nil && r.Close && r.Header.Get(refusedHeader) != ""
			}()
			server.ConnState(near, http.StateNew)
			return near
		}
		connect()
		busy := connect()
		server.ConnState(busy, http.StateActive)
		idle.Dismiss()
		synctest.Wait()
		if len(refused) != 1 || !<-refused {
			t.Error("want a refusal on the idle connection only")
		}
		if server.ConnState(busy, http.StateIdle); !<-refused {
			t.Error("want a refusal once the other connection is idle")
		}
		server.Handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
	})
}

func TestOnlyAnUnsentRequestIsRefused(t *testing.T) {
	for _, read := range []int64{0, 1} {
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				_, _ = io.CopyN(io.Discard, far, read)
				_ = far.Close()
			}()
			return near, nil
		}}
		CountWrites(transport)
		response, err := RefuseUnsent{transport}.RoundTrip(httptest.NewRequest(http.MethodPost, "http://leader/", strings.NewReader("hello")))
		if refused := err == nil && response.Header.Get(refusedHeader) != ""; refused != (read == 0) {
			t.Errorf("the leader read %d bytes: refused is %t; %v", read, refused, err)
		}
	}
}

func TestIdleConnectionIsDismissedWith408(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &http.Server{Handler: http.NotFoundHandler()}
		idle := Follow(server)
		near, far := net.Pipe()
		server.ConnState(near, http.StateIdle)
		go idle.Dismiss()
		if got, err := http.ReadResponse(bufio.NewReader(far), nil); err != nil || got.StatusCode != http.StatusRequestTimeout {
			t.Errorf("got %v, %v; want status 408", got, err)
		}
	})
}
