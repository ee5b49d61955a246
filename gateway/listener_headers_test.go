package gateway

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

// tinyFields returns nearly as many fields as net/http accepts, with about size bytes in all.
func tinyFields(size int) string {
	const count = http.DefaultMaxHeaderValueCount - 10
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, "%0*x:\n", size/count-1, i)
	}
	return b.String()
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestUnfinishedHeadersTakeLittleMemory(t *testing.T) {
	const start, connections = "GET / HTTP/1.1\r\nHost: a\r\n", 200
	for name, test := range map[string]struct {
		secure bool
		sent   string
	}{
		"tiny fields":           {false, start + tinyFields(30<<10)},
		"tiny fields below TLS": {true, start + tinyFields(30<<10)},
		"a refused expectation": {false, start + "Expect: x\r\nContent-Length: 1\r\n" + tinyFields(30<<10) + "\r\n"},
		"pipelined below TLS":   {true, "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n" + start + tinyFields(15<<10)},
	} {
		t.Run(name, func(t *testing.T) {
			lo := ListenerOptions{HeaderTimeout: time.Minute}
			_, _, l := newListening(t, Options{}, lo)
			if test.secure {
				_, l = newSecuredListening(t, Options{}, lo)
			}
			connect := func() net.Conn {
				conn := local(t, l.Addr().String())
				if test.secure {
					return tls.Client(conn, &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
				}
				return conn
			}
			before := liveHeap()
			for range connections {
				_, _ = io.WriteString(connect(), test.sent)
			}
			const fit = unfinishedMax / (30 << 10 * headerByteCost)
			eventually(t, "the largest to be closed", func() bool { return l.Stats().Headers >= connections-fit })
			eventually(t, "their memory to be freed", func() bool { return liveHeap()-before < unfinishedMax+8<<20 })
			enter(t, connect(), "ann", wire.Binary)
		})
	}
}

func TestTooManyFieldsAreRefusedBeforeTheHeaderEnds(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{HeaderTimeout: time.Minute})
	conn := via(t, l.Addr().String(), "GET / HTTP/1.1\r\nHost: a\r\n"+strings.Repeat("x:\n", 510))
	if reply, err := io.ReadAll(conn); !strings.HasPrefix(string(reply), "HTTP/1.1 431 ") {
		t.Errorf("got %q, %v", reply, err)
	}
}

func TestLongHelloIsRefused(t *testing.T) {
	_, l := newSecuredListening(t, Options{}, ListenerOptions{HeaderTimeout: time.Minute})
	record := func(payload string) string {
		return "\x16\x03\x01" + string([]byte{byte(len(payload) >> 8), byte(len(payload))}) + payload
	}
	filler := strings.Repeat("x", 10_000)
	conn := via(t, l.Addr().String(), record("\x01\x00\xff\x00"+filler)+record(filler))
	if _, err := io.ReadAll(conn); err != nil && strings.Contains(err.Error(), "timeout") {
		t.Error("the server waits for the rest of a hello of 64 KiB")
	}
}

func TestLargeHeadersOfRunningRequestsAreLimited(t *testing.T) {
	var h headers
	request := func(fields int) *http.Request {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Header["X"], r.Trailer = make([]string, fields/4), make(http.Header)
		for i := range fields - fields/4 {
			r.Trailer[fmt.Sprint(i)] = nil
		}
		return r
	}
	running, refusal := 0, httptest.NewRecorder()
	var nested http.HandlerFunc
	nested = func(w http.ResponseWriter, _ *http.Request) {
		running++
		if running == 100 || h.serve(nested, w, request(4000)) {
			return
		}
		if !h.serve(http.NotFoundHandler(), httptest.NewRecorder(), request(30)) {
			t.Error("an ordinary request is refused")
		}
	}
	h.serve(nested, refusal, request(4000))
	if running*4000*fieldCost > 2*largeMax || refusal.Code != http.StatusServiceUnavailable || h.large.Load() != 0 {
		t.Errorf("%d ran at once, the next got %d, and %d bytes are still counted", running, refusal.Code, h.large.Load())
	}
}

func TestLargestUnfinishedHeadersAreClosed(t *testing.T) {
	h := headers{unfinished: make(map[*accepted]unfinished)}
	handshake := new(accepted)
	h.add(handshake, 2<<10*helloByteCost)
	for range 100 {
		h.add(new(accepted), 1<<30)
	}
	if h.unfinished[handshake].cost == 0 || h.cost > unfinishedMax {
		t.Errorf("%d bytes are counted, and %d for an ordinary handshake", h.cost, h.unfinished[handshake].cost)
	}
}

func TestWholeHeaderIsNeverCharged(t *testing.T) {
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := NewListener(open, ListenerOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	via(t, l.Addr().String(), probeRequest)
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if _, err := conn.Read(make([]byte, 4<<10)); err != nil || l.headers.cost != 0 {
		t.Errorf("%d bytes are charged while the header waits to be parsed: %v", l.headers.cost, err)
	}
}
