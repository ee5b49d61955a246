package gateway

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

// proxyHeader is what a load balancer says of a client's connection.
func proxyHeader(client string) string {
	from := netip.MustParseAddrPort(client)
	b := append([]byte(proxySignature), proxyProxy, proxyTCP4, 0, 0)
	if from.Addr().Is6() {
		b[13] = proxyTCP6
	}
	b = append(b, from.Addr().AsSlice()...)
	b = append(b, make([]byte, from.Addr().BitLen()/8)...)
	b = binary.BigEndian.AppendUint16(b, from.Port())
	b = append(b, 0, 80)
	binary.BigEndian.PutUint16(b[14:], uint16(len(b)-proxyFixed))
	return string(b)
}

func local(t testing.TB, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	return conn
}

// via opens a connection as a load balancer does.
func via(t testing.TB, addr, header string) net.Conn {
	t.Helper()
	conn := local(t, addr)
	if _, err := io.WriteString(conn, header); err != nil {
		t.Fatal(err)
	}
	return conn
}

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

func TestLoadBalancersSayWhoTheClientIs(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{ProxyFrom: loopback})
	addr := l.Addr().String()
	ownCheck := append([]byte(proxySignature), proxyLocal, 0, 0, 0)
	withMore := []byte(proxyHeader("198.51.100.7:4000") + "\x04\x00\x03abc")
	withMore[15] += 6
	for _, test := range []struct{ name, header, counted string }{
		{"IPv4", proxyHeader("198.51.100.7:4000"), "198.51.100.7"},
		{"IPv6", proxyHeader("[2001:db8::7]:4000"), "2001:db8::"},
		{"with more fields", string(withMore), "198.51.100.7"},
		{"its own", string(ownCheck), ""},
		{"family UNSPEC", proxySignature + "\x21\x00\x00\x00", ""},
		{"a Unix socket", proxySignature + "\x21\x31\x00\xd8" + strings.Repeat("\x00", 216), ""},
		{"shared address space", proxyHeader("100.127.255.254:4000"), ""},
		{"just above it", proxyHeader("100.128.0.1:4000"), "100.128.0.1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			eventually(t, "the last to leave", func() bool { return l.Stats().Addresses == 0 })
			c := enter(t, via(t, addr, test.header), "ann", wire.Binary)
			c.request(getState(1))
			c.answer(1)
			l.guests.mu.Lock()
			defer l.guests.mu.Unlock()
			if want, ok := netip.ParseAddr(test.counted); ok == nil && l.guests.addresses[want] != 1 || ok != nil && len(l.guests.addresses) > 0 {
				t.Errorf("counted %v", l.guests.addresses)
			}
			c.conn.Close()
		})
	}
	v1 := "PROXY TCP4 198.51.100.7 127.0.0.1 4000 80\r\n"
	for name, header := range map[string]string{
		"none": "", "version 1": v1, "an unknown family": strings.Replace(proxyHeader("198.51.100.7:4000"), "\x21\x11", "\x21\x41", 1),
		"too long": proxySignature + "\x21\x11\x04\x01", "too short for its family": proxySignature + "\x21\x11\x00\x04\x01\x02\x03\x04",
	} {
		t.Run(name, func(t *testing.T) {
			conn := via(t, addr, header+handshakeOf("ann", wire.Binary, nil))
			if b, _ := io.ReadAll(conn); len(b) > 0 {
				t.Errorf("answered %q", b)
			}
		})
	}
	if n := l.Stats().Proxy; n != 5 {
		t.Errorf("%d refused, want 5", n)
	}
}

func TestStrangersAreNoLoadBalancers(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{ProxyFrom: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	_, response := ask(t, local(t, l.Addr().String()), proxyHeader("198.51.100.7:4000")+handshakeOf("ann", wire.Binary, nil))
	if response.StatusCode != http.StatusBadRequest || l.Stats().Addresses != 0 {
		t.Errorf("%s, %d addresses", response.Status, l.Stats().Addresses)
	}
}

func TestAddressesAreBounded(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{ProxyFrom: loopback, AddressMax: 2})
	addr := l.Addr().String()
	first := enter(t, via(t, addr, proxyHeader("[2001:db8::1]:1")), "ann", wire.Binary)
	enter(t, via(t, addr, proxyHeader("[2001:db8::2]:1")), "bob", wire.Binary) // of the same network
	refused := func() bool {
		_, response := ask(t, via(t, addr, proxyHeader("[2001:db8::3]:1")), handshakeOf("carl", wire.Binary, nil))
		return response.StatusCode == http.StatusTooManyRequests && response.Header.Get("Retry-After") != ""
	}
	if !refused() || l.Stats().Address != 1 {
		t.Errorf("the third of a network is let in; stats %+v", l.Stats())
	}
	enter(t, via(t, addr, proxyHeader("[2001:db8:0:1::1]:1")), "dora", wire.Binary)
	for i := range 4 { // of the operator's own network
		enter(t, via(t, addr, proxyHeader("10.0.0.1:1")), fmt.Sprint("user", i), wire.Binary)
	}
	first.conn.Close()
	eventually(t, "the place of the first", func() bool { return !refused() })
}

// TestSilentConnectionsMakeRoom fills the listener with connections that ask for
// nothing. Who does ask is served all the same.
func TestSilentConnectionsMakeRoom(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{WaitingMax: 8})
	addr := l.Addr().String()
	session := dial(t, addr, "ann", wire.Binary)
	for range 12 {
		_, _ = io.WriteString(local(t, addr), "GET /ws HTTP/1.1\r\nHost")
	}
	dial(t, addr, "bob", wire.Binary)
	if stats := l.Stats(); stats.Silent == 0 || stats.Waiting > 8 {
		t.Errorf("stats %+v", stats)
	}
	session.request(getState(1))
	session.answer(1)
}

// TestUnfinishedRequestsMakeRoom fills the listener with connections that do not
// send what they said, and with some that do not read the answer.
func TestUnfinishedRequestsMakeRoom(t *testing.T) {
	t.Run("body", func(t *testing.T) {
		_, _, l := newListening(t, Options{}, ListenerOptions{WaitingMax: 4, HeaderTimeout: time.Second})
		for range 4 {
			_, _ = io.WriteString(local(t, l.Addr().String()), "POST /ws HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n")
		}
		dial(t, l.Addr().String(), "bob", wire.Binary)
	})
	t.Run("answer", func(t *testing.T) {
		addr := servePages(t, ListenerOptions{WaitingMax: 4, HeaderTimeout: time.Second})
		for range 4 {
			_, _ = io.WriteString(local(t, addr), "GET /long HTTP/1.1\r\nHost: a\r\n\r\n")
		}
		ask(t, local(t, addr), "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	})
}

// servePages is a listener for pages. One is longer than what any socket holds.
func servePages(t *testing.T, o ListenerOptions) (addr string) {
	t.Helper()
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := NewListener(open, o)
	if err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/long" {
			_, _ = w.Write(make([]byte, 32<<20))
		}
	})}
	served := make(chan error)
	go func() { served <- l.Serve(web) }()
	t.Cleanup(func() { _ = web.Close(); <-served })
	return l.Addr().String()
}

// TestWhoWasAnsweredMakesRoom fills the listener with connections that ask for a
// page again and again, so that none of them is ever silent.
func TestWhoWasAnsweredMakesRoom(t *testing.T) {
	addr := servePages(t, ListenerOptions{WaitingMax: 4})
	const page = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	for range 4 {
		conn := local(t, addr)
		go func() {
			for {
				if _, err := io.WriteString(conn, page); err != nil {
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
		}()
	}
	time.Sleep(200 * time.Millisecond) // they are all served
	ask(t, local(t, addr), page)
}

func TestHeaderIsBounded(t *testing.T) {
	_, _, l := newListening(t, Options{}, ListenerOptions{})
	of := func(size int) string {
		h := handshakeOf("ann", wire.Binary, nil)
		return strings.Replace(h, "Host:", "X: "+strings.Repeat("x", size-len(h)-len("X: \r\n"))+"\r\nHost:", 1)
	}
	many := strings.Replace(handshakeOf("ann", wire.Binary, nil), "Host:", strings.Repeat("X: x\r\n", fieldsMax)+"Host:", 1)
	for _, test := range []struct {
		name   string
		sent   string
		status int
	}{
		{"32 KiB", of(32 << 10), http.StatusSwitchingProtocols},
		{"a byte more", of(32<<10 + 1), http.StatusRequestHeaderFieldsTooLarge},
		{"too many fields", many, http.StatusRequestHeaderFieldsTooLarge},
	} {
		t.Run(test.name, func(t *testing.T) {
			if _, response := ask(t, local(t, l.Addr().String()), test.sent); response.StatusCode != test.status {
				t.Errorf("%s, want %d", response.Status, test.status)
			}
		})
	}
}

// failing is a listener whose accepts fail for a while.
type failing struct {
	net.Listener
	errs  []error
	calls atomic.Int64
}

func (f *failing) Accept() (net.Conn, error) {
	if n := int(f.calls.Add(1)); n <= len(f.errs) {
		return nil, &net.OpError{Op: "accept", Err: os.NewSyscallError("accept4", f.errs[n-1])}
	}
	return f.Listener.Accept()
}

func TestTroublePasses(t *testing.T) {
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	f := &failing{Listener: open, errs: []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED}}
	began := time.Now() // a listener accepts from its first moment on
	l, err := NewListener(f, ListenerOptions{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	dialed := local(t, open.Addr().String())
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if pause := 5 * time.Millisecond; time.Since(began) < 31*pause {
		t.Errorf("five failures took %v: there were no pauses", time.Since(began))
	}
	most := 1 + int(time.Since(began)/time.Second) // on a machine that stands still it is said again
	if lines := strings.Count(log.String(), "\n"); lines < 1 || lines > most || l.Stats().AcceptErrors != 5 {
		t.Errorf("%d lines for %d errors:\n%s", lines, l.Stats().AcceptErrors, log.String())
	}
	_, _ = conn.Close(), dialed.Close()
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// unhurried is a listener whose deadline is set when the kernel's queue is empty: a busy
// machine may need longer for that than Close gives it.
type unhurried struct {
	*net.TCPListener
	emptied func()
}

func (u unhurried) SetDeadline(t time.Time) error {
	u.emptied()
	return u.TCPListener.SetDeadline(t)
}

// TestCloseServesTheQueue closes a listener on which clients wait.
func TestCloseServesTheQueue(t *testing.T) {
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var l *Listener
	emptied := func() { eventually(t, "all to be accepted", func() bool { return l.Stats().Queue == 50 }) }
	l, err = NewListener(unhurried{open.(*net.TCPListener), emptied}, ListenerOptions{QueueMax: 50})
	if err != nil {
		t.Fatal(err)
	}
	for range 50 {
		local(t, open.Addr().String())
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	for i := range 50 {
		conn, err := l.Accept()
		if err != nil {
			t.Fatalf("%d were served, then %v", i, err)
		}
		conn.Close()
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("behind them: %v", err)
	}
}

func FuzzProxyHeader(f *testing.F) {
	f.Add([]byte(proxyHeader("198.51.100.7:4000") + "GET /"))
	f.Add([]byte(proxyHeader("[2001:db8::7]:4000")))
	f.Add([]byte(proxySignature + "\x20\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := strings.NewReader(string(b))
		client, err := readProxyHeader(r)
		if err != nil {
			if client.IsValid() {
				t.Errorf("%v, and the client %v", err, client)
			}
			return
		}
		read := len(b) - r.Len()
		if want := proxyFixed + int(binary.BigEndian.Uint16(b[14:])); read != want {
			t.Errorf("read %d bytes of a header of %d", read, want)
		}
		if !client.IsValid() {
			return
		}
		// What we would write of that client begins with the same bytes, but for the
		// length and an IPv4 address in IPv6's form.
		if client.Addr().Is4() == (b[13] == proxyTCP4) && !strings.HasPrefix(string(b[16:]), string(client.Addr().AsSlice())) {
			t.Errorf("%v is not the source in %x", client, b)
		}
	})
}
