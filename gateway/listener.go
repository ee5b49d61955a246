package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/routing/shed"
)

// ListenerOptions tune a Listener. The zero value is ready for production behind
// a proxy that ends TLS, or a load balancer that passes TCP on.
type ListenerOptions struct {
	// ProxyFrom are the load balancers that begin each connection with a header of
	// the PROXY protocol, version 2, which says who the client is. They must send
	// it, and nobody else is believed.
	ProxyFrom []netip.Prefix

	// CertFile and KeyFile, where set, have the listener end TLS, 1.2 or later. The
	// files are PEM, the chain of the server first. A change of them is seen within
	// ten seconds; while they can not be used the last ones are.
	// An ACME TLS-ALPN-01 challenge is answered with the key and certificate in CertFile + ".challenge".
	CertFile, KeyFile string

	// AddressMax bounds the connections of one client address, sessions among them;
	// past it they are refused with 429. Of IPv6 the first 64 bits count. Addresses
	// that the internet does not route are free: they are the operator's proxies,
	// which carry many clients. Default 1000; below 0 there is no bound.
	AddressMax int

	// WaitingMax bounds the connections that are no sessions: those in their
	// handshake, and those that ask for pages. While there are so many, newcomers
	// wait, and whoever was answered, or has not asked for anything for four seconds,
	// makes room. Each kind of caller that has to wait, such as health probes, may exceed it by a 64th. Default 2048.
	WaitingMax int

	// QueueMax limits the connections that wait to be served, for half a KiB each. Above it, the oldest are closed. Default 16,384.
	QueueMax int

	// DescriptorReserve is how many descriptors of the process are not for
	// connections; past that newcomers are refused with 503. Default a sixteenth of
	// what the process may have, at most 1024.
	DescriptorReserve int

	// HeaderTimeout is how long a client has for a handshake of TLS, again for the
	// header of a request, and again for its body; and three times that for the
	// answer. Default 10 s.
	HeaderTimeout time.Duration

	// IdleTimeout is how long a connection that is no session stays open between two requests. It should exceed that of
	// a proxy in front, or a request can cross the close and fail. Idle connections make room for new ones at WaitingMax
	// and AddressMax. Default: that of the http.Server.
	IdleTimeout time.Duration

	// HSTSMaxAge, if positive, is sent as Strict-Transport-Security with every response over TLS.
	HSTSMaxAge time.Duration

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger
}

func (o ListenerOptions) withDefaults() ListenerOptions {
	o.AddressMax = cmp.Or(o.AddressMax, 1000)
	o.WaitingMax = cmp.Or(o.WaitingMax, 2048)
	o.QueueMax = cmp.Or(o.QueueMax, 16_384)
	o.HeaderTimeout = cmp.Or(o.HeaderTimeout, 10*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

// Listener accepts connections for net/http, of which a Server can take over
// those that become sessions. It bounds them from their first byte on, knows the
// client behind a load balancer, and ends TLS.
//
//	l, err := gateway.NewListener(tcp, gateway.ListenerOptions{})
//	err = l.Serve(&http.Server{Handler: mux})
type Listener struct {
	net.Listener
	options      ListenerOptions
	certificates *certificates // nil without TLS
	tls          *tls.Config
	descriptors  int // a connection has a lower number, or is refused

	guests     guests
	turns      turns
	headers    headers
	counters   listenerCounters
	overloaded shed.Signal

	queue  queue
	failed error // why collect has ended

	dequeuing sync.Mutex // guards the next three
	lastClass class
	swept     time.Duration
	peeked    [helloBytesMax]byte

	closed    chan struct{} // by Close
	collected chan struct{} // when collect has ended
	closeOnce sync.Once

	complained time.Time // owned by collect: when trouble was logged last

	proxyLogged atomic.Int64 // Unix time of the last warning about a PROXY header
}

// ListenerStats are counters since the start, and levels of now.
type ListenerStats struct {
	Waiting, WaitingMax int // connections that are no sessions
	Queue, QueueMax     int // connections that nobody serves yet
	Addresses           int // client addresses with a connection

	AcceptErrors uint64 // accepts that failed for want of descriptors or memory
	Proxy        uint64 // connections refused for a missing, invalid or unexpected PROXY header
	Address      uint64 // connections refused for AddressMax
	Descriptors  uint64 // connections refused for DescriptorReserve
	Silent       uint64 // connections closed to make room, for they asked for nothing
	Dropped      uint64 // connections closed before they were served: their clients gave up, or they waited too long or were too many
	Headers      uint64 // connections closed or refused at the limits on the memory of all TLS hellos and request headers

	Overloaded bool // in the last few seconds, connections have waited for more than a second, or found no session or descriptor free

	CertificateErrors  uint64    // times that new files could not be used
	CertificateExpires time.Time // zero without TLS
}

type listenerCounters struct{ acceptErrors, proxy, address, descriptors, silent, dropped, headers atomic.Uint64 }

// NewListener makes a Listener of one that is open. Its connections must be TCP.
func NewListener(open net.Listener, o ListenerOptions) (*Listener, error) {
	l := &Listener{Listener: open, options: o.withDefaults(), closed: make(chan struct{}), collected: make(chan struct{})}
	l.guests.init(l.options.WaitingMax)
	l.turns.init()
	l.headers.unfinished = make(map[*accepted]unfinished)
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return nil, fmt.Errorf("gateway: read file descriptor limit: %w", err)
	}
	reserve := l.options.DescriptorReserve
	if reserve == 0 {
		reserve = int(min(limit.Cur/16, 1024))
	}
	l.descriptors = int(min(limit.Cur, 1<<30)) - reserve
	if o.CertFile != "" || o.KeyFile != "" {
		var err error
		if l.certificates, err = openCertificates(o.CertFile, o.KeyFile, l.options.Logger); err != nil {
			return nil, err
		}
		l.tls = l.certificates.config()
		takeTurns(l.tls)
	}
	l.queue.max, l.queue.arrived = l.options.QueueMax, make(chan struct{}, 1)
	go l.collect()
	return l, nil
}

// headerBytesMax bounds the header of a request; a longer one is refused with 431.
// It fits a token of 8 KiB together with a browser's cookies.
const headerBytesMax = 32 << 10

// httpSlop is what net/http allows a header beyond MaxHeaderBytes.
const httpSlop = 4 << 10

// answerTimes is how many times HeaderTimeout a client may take to read an answer:
// the page has 160 KiB, and phones are slow.
const answerTimes = 3

// Serve answers the requests of the connections with a server that is for this
// listener alone: it sets what bounds connections there. It returns as
// http.Server.Serve does.
func (l *Listener) Serve(s *http.Server) error {
	next := s.Handler
	if next == nil {
		next = http.DefaultServeMux
	}
	hsts := fmt.Sprintf("max-age=%d", l.options.HSTSMaxAge/time.Second)
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.tls != nil && l.options.HSTSMaxAge > 0 {
			w.Header().Set("Strict-Transport-Security", hsts)
		}
		if l.guests.full() {
			w.Header().Set("Connection", "close") // who asks again and again would stay for ever
		}
		c, handler := acceptedOf(r), next
		c.headerCost = 0
		l.headers.release(c)
		if no := c.refusal; no != nil && isProbe(r) {
			w.Header().Set("Connection", "close")
		} else if no != nil {
			handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { no.write(w) })
		} else if r.Method == http.MethodOptions && r.RequestURI == "*" {
			handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		}
		if !l.headers.serve(handler, w, r) {
			l.counters.headers.Add(1)
		}
	})
	s.DisableGeneralOptionsHandler = true // it would avoid the limits above
	s.ReadHeaderTimeout = l.options.HeaderTimeout
	s.IdleTimeout = cmp.Or(l.options.IdleTimeout, s.IdleTimeout)
	s.WriteTimeout = answerTimes * l.options.HeaderTimeout
	s.MaxHeaderBytes = headerBytesMax - httpSlop
	s.ConnState = func(c net.Conn, state http.ConnState) { acceptedIn(c).changed(state) }
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, acceptedKey{}, acceptedIn(c))
	}
	return s.Serve(l)
}

// isProbe reports whether a request is a health check, which a full server answers too: its failure would get the server restarted.
func isProbe(r *http.Request) bool {
	return r.Method == http.MethodGet && (r.URL.Path == "/healthz" || r.URL.Path == "/readyz")
}

// URL is where clients connect, without a path.
func (l *Listener) URL() string {
	scheme := "http://"
	if l.tls != nil {
		scheme = "https://"
	}
	return scheme + l.Addr().String()
}

// Close stops accepting. Connections go on, and those that the kernel has accepted
// before are served: a reset would be the answer otherwise.
func (l *Listener) Close() error {
	err := net.ErrClosed
	l.closeOnce.Do(func() {
		close(l.closed)
		if tcp, ok := l.Listener.(interface{ SetDeadline(time.Time) error }); ok && tcp.SetDeadline(time.Now().Add(lastAccept)) == nil {
			<-l.collected
		}
		err = l.Listener.Close()
		<-l.collected
	})
	return err
}

// lastAccept is how long after Close connections are accepted.
const lastAccept = 20 * time.Millisecond

// Stats is a look at the counters, each read for itself.
func (l *Listener) Stats() ListenerStats {
	c := &l.counters
	s := ListenerStats{
		WaitingMax: l.options.WaitingMax, Queue: l.queue.len(), QueueMax: l.queue.max, AcceptErrors: c.acceptErrors.Load(), Proxy: c.proxy.Load(),
		Address: c.address.Load(), Descriptors: c.descriptors.Load(), Silent: c.silent.Load(),
		Dropped: c.dropped.Load(), Headers: c.headers.Load(), Overloaded: l.overloaded.Raised(),
	}
	s.Waiting, s.Addresses = l.guests.count()
	if l.certificates != nil {
		s.CertificateErrors, s.CertificateExpires = l.certificates.stats()
	}
	return s
}

// collect empties the kernel's queue into ours, which is longer: a client that
// finds no place tries again after a second, then after two more, then after four.
// Trouble that passes is waited out: it ends no server.
func (l *Listener) collect() {
	defer close(l.collected)
	for pause := time.Duration(0); ; {
		conn, err := l.Listener.Accept()
		switch {
		case err == nil:
			pause = 0
			l.enqueue(conn)
		case stopped(l.closed):
			l.failed = net.ErrClosed
			return
		case passes(err):
			l.complain(err)
			pause = min(max(2*pause, pauseMin), pauseMax)
			l.wait(pause)
		default:
			l.failed = err
			return
		}
	}
}

// enqueue puts a connection in the queue, or closes it: where it takes one of the
// descriptors that are kept back, few are heard.
func (l *Listener) enqueue(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		l.options.Logger.Error("closed a non-TCP connection", "kind", fmt.Sprintf("%T", conn))
		_ = conn.Close()
		return
	}
	c := &accepted{TCPConn: tcp, listener: l, arrived: timing.Now()}
	descriptor := descriptorOf(tcp)
	if descriptor >= l.descriptors-descriptorMargin {
		l.dropSurplus()
	}
	if descriptor >= l.descriptors {
		l.counters.descriptors.Add(1)
		l.overloaded.Raise(c.arrived)
		c.refusal = again(http.StatusServiceUnavailable, "too many connections: the server is low on file descriptors")
		if !l.hears(c) {
			_ = c.Close()
			return
		}
	}
	for !l.queue.add(c) {
		if stopped(l.closed) {
			_ = c.Close()
			return
		}
		if !l.dropSurplus() {
			l.wait(pauseMin)
		}
	}
}

// descriptorMargin is how many descriptors are left for new connections when queued ones begin to be closed for them.
const descriptorMargin = 32

// Between two accepts that fail there is a pause, which doubles.
const (
	pauseMin = 5 * time.Millisecond
	pauseMax = 250 * time.Millisecond
)

// passes reports whether an accept failed for what may be otherwise in a moment.
func passes(err error) bool {
	for _, e := range []syscall.Errno{
		syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED, syscall.EINTR, syscall.EPROTO,
		syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOPROTOOPT, errNoNetwork, // of the newcomer alone, says accept(2)
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// complain counts trouble, and logs it once a second at most.
func (l *Listener) complain(err error) {
	n := l.counters.acceptErrors.Add(1)
	if time.Since(l.complained) >= time.Second {
		l.complained = time.Now()
		l.options.Logger.Warn("cannot accept connections; retrying", "err", err, "times", n)
	}
}

// wait is a pause that Close ends.
func (l *Listener) wait(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.closed:
	}
}

// responseUnsentMax limits what the kernel keeps of a response that the client does not read. The default is 4 MiB.
const responseUnsentMax = 32 << 10

// receive prepares a connection for net/http, or closes it and returns nil.
func (l *Listener) receive(c *accepted) net.Conn {
	_ = c.SetKeepAlive(false) // heartbeats tell who lives, and probes of the kernel would wake phones besides
	c.control(func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, responseUnsentMax) })
	if from, ok := c.TCPConn.RemoteAddr().(*net.TCPAddr); ok {
		c.client = from
	}
	c.proxied = l.isProxy(c.client)
	if c.refusal == nil && !c.proxied {
		if l.bound(c); c.refusal != nil && !l.hears(c) {
			_ = c.Close()
			return nil
		}
	}
	if l.tls != nil {
		return tls.Server(c, l.tls)
	}
	return c
}

// descriptorOf is the number of a connection. The kernel gives the lowest that is
// free, so it is also how many are in use, be it for what it may.
func descriptorOf(conn *net.TCPConn) (n int) {
	raw, err := conn.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { n = int(fd) })
	}
	if err != nil {
		return 0 // it is closed
	}
	return n
}

// bound counts a connection for its client, and refuses it past AddressMax.
func (l *Listener) bound(c *accepted) {
	if l.options.AddressMax < 0 {
		return
	}
	counted, idle := l.guests.belong(c, l.options.AddressMax)
	if idle != nil {
		l.counters.silent.Add(1)
		_ = idle.Close() // its client may have closed it
	}
	if !counted {
		l.counters.address.Add(1)
		c.refusal = again(http.StatusTooManyRequests, "too many connections from this address")
	}
}

// hears reports whether a connection that is refused may ask first, to be told
// why. Few may at a time, and none for the price of a handshake of TLS.
func (l *Listener) hears(c *accepted) bool { return l.tls == nil && l.guests.hear(c) }

func stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}
