package gateway

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// writeCertificate makes a certificate for 127.0.0.1 and writes it with its key.
func writeCertificate(t testing.TB, certFile, keyFile, name string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for file, block := range map[string]*pem.Block{certFile: {Type: "CERTIFICATE", Bytes: cert}, keyFile: {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// newSecured starts a gateway that ends TLS.
func newSecured(t testing.TB, o Options) (*Server, *Listener) {
	t.Helper()
	return newSecuredListening(t, o, ListenerOptions{})
}

func newSecuredListening(t testing.TB, o Options, lo ListenerOptions) (*Server, *Listener) {
	t.Helper()
	dir := t.TempDir()
	lo.CertFile, lo.KeyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	writeCertificate(t, lo.CertFile, lo.KeyFile, "first")
	s, _, l := newListening(t, o, lo)
	return s, l
}

// dialSecured opens a session through TLS of a version.
func dialSecured(t testing.TB, addr, token string, version uint16) *client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	secure := tls.Client(torn{conn}, &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version})
	return enter(t, secure, token, wire.Binary)
}

// torn is a connection that writes everything in small pieces, so that the other
// end reads records in parts.
type torn struct{ net.Conn }

func (c torn) Write(b []byte) (n int, err error) {
	for err == nil && n < len(b) {
		var k int
		k, err = c.Conn.Write(b[n:min(n+11, len(b))])
		n += k
	}
	return n, err
}

func TestSecuredSocketsTalk(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) {
			s, l := newSecured(t, Options{PushBytesMax: 64 << 20, ReplyBytesMax: 64 << 20})
			ann := dialSecured(t, l.Addr().String(), "ann", version)
			for i := range uint32(100) {
				ann.request(getState(i + 1))
				ann.answer(i + 1)
			}
			long := &wire.Request{Id: 7, Create: &wire.Create{Title: strings.Repeat("t", 50<<10)}} // four records
			ann.request(long)
			ann.answer(7)

			// More than any socket holds, and more in a write than a record.
			body := strings.Repeat("y", 10<<10)
			const pushes = 1000
			for i := range uint64(pushes) {
				s.Push([]parley.UserID{user("ann")}, 0, &wire.ServerMessage{Message: &wire.Message{Seq: i + 1, Text: body}})
				s.Flush()
			}
			for next := uint64(1); next <= pushes; {
				messages, err := ann.read()
				if err != nil {
					t.Fatal(err)
				}
				for _, m := range messages {
					if m.Message != nil && (m.Message.Seq != next || m.Message.Text != body) {
						t.Fatalf("sequence %d, want %d", m.Message.Seq, next)
					}
					if m.Message != nil {
						next++
					}
				}
			}
			ann.write(clientFrame(wire.OpClose, true, wire.AppendClose(nil, wire.CloseNormal, "bye")))
			if code := ann.closed(); code != wire.CloseNormal { // closed wants the end that TLS tells, too
				t.Errorf("closed with %v", code)
			}
			eventually(t, "the end of the session", func() bool { return s.Stats().Sessions == 0 && s.Stats().OutboxBytes == 0 })
		})
	}
}

// TestSecuredSessionsAreEnded has the gateway and the client end sessions.
func TestSecuredSessionsAreEnded(t *testing.T) {
	s, l := newSecured(t, Options{})
	ann := dialSecured(t, l.Addr().String(), "ann", tls.VersionTLS13)
	ann.write([]byte{0xff, 0xff})
	if code := ann.closed(); code != wire.CloseProtocol {
		t.Errorf("closed with %v", code)
	}
	ann.conn.Close()
	bob := dialSecured(t, l.Addr().String(), "bob", tls.VersionTLS13)
	_ = bob.conn.(*tls.Conn).CloseWrite() // no end of the stream: that of TLS alone
	eventually(t, "the end of the sessions", func() bool { return s.Stats().Sessions == 0 })
	carl := dialSecured(t, l.Addr().String(), "carl", tls.VersionTLS13)
	_, _ = carl.conn.(*tls.Conn).NetConn().Write([]byte("these bytes are no record"))
	if _, err := carl.read(); err == nil {
		t.Error("what is no record was taken")
	}
	eventually(t, "the end of the session", func() bool { return s.Stats().Sessions == 0 })
}

// TestSecuredFramesBehindTheHandshake sends frames in the same record as the
// handshake, and in one behind it.
func TestSecuredFramesBehindTheHandshake(t *testing.T) {
	_, l := newSecured(t, Options{})
	conn, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	sent := handshakeOf("ann", wire.Binary, nil)
	var ids []uint32
	for i := range uint32(300) { // more than net/http reads at once, and than a record has
		ids = append(ids, i+1)
		sent += string(clientMessage(wire.Binary, &wire.Request{Id: i + 1, Create: &wire.Create{Title: strings.Repeat("t", 100)}}))
	}
	c, _ := ask(t, conn, sent)
	c.protocol = wire.Binary
	c.answer(ids...)
}

// TestSecuredBehindALoadBalancer has the header of the balancer in front of TLS.
// Who is refused is not worth a handshake.
func TestSecuredBehindALoadBalancer(t *testing.T) {
	_, l := newSecuredListening(t, Options{}, ListenerOptions{ProxyFrom: loopback, AddressMax: 1})
	open := func() *tls.Conn {
		return tls.Client(via(t, l.Addr().String(), proxyHeader("198.51.100.7:4000")), &tls.Config{InsecureSkipVerify: true})
	}
	ann := enter(t, open(), "ann", wire.Binary)
	ann.request(getState(1))
	ann.answer(1)
	if err := open().Handshake(); err == nil || l.Stats().Address != 1 {
		t.Errorf("the second of an address: %v, stats %+v", err, l.Stats())
	}
}

// TestSecuredSessionsHaveNoGoroutine counts them.
func TestSecuredSessionsHaveNoGoroutine(t *testing.T) {
	s, l := newSecured(t, Options{})
	before := runtime.NumGoroutine()
	for i := range 50 {
		dialSecured(t, l.Addr().String(), fmt.Sprint("user", i), tls.VersionTLS13)
	}
	eventually(t, "the handshakes to end", func() bool { return runtime.NumGoroutine() <= before+5 })
	if n := s.Stats().Sessions; n != 50 {
		t.Errorf("%d sessions", n)
	}
}

// openssl is a client of OpenSSL's, as a connection.
type openssl struct {
	net.Conn // nil
	io.Writer
	out     io.Reader
	process *os.Process
}

func (o *openssl) Read(b []byte) (int, error)  { return o.out.Read(b) }
func (o *openssl) Write(b []byte) (int, error) { return o.Writer.Write(b) }
func (o *openssl) Close() error                { return o.process.Kill() }
func (o *openssl) SetDeadline(t time.Time) error {
	time.AfterFunc(time.Until(t), func() { _ = o.Close() })
	return nil
}

// TestNewKeys has a client ask for new keys in the middle of a session, which
// crypto/tls never does by itself.
func TestNewKeys(t *testing.T) {
	testenv.Require(t, "openssl")
	path, err := exec.LookPath("openssl")
	if err != nil {
		t.Fatal(err, "; run: make tools")
	}
	s, l := newSecured(t, Options{})
	command := exec.Command(path, "s_client", "-connect", l.Addr().String(), "-tls1_3", "-quiet", "-no_ign_eof")
	in, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	said, err := command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = command.Wait() }()
	notes := bufio.NewScanner(said)
	conn := &openssl{Writer: in, out: out, process: command.Process}
	defer conn.Close()
	c := enter(t, conn, "ann", wire.JSON)
	newKeys := func() {
		c.write([]byte("K\n")) // a command, for what was written before has been answered
		for notes.Scan() && notes.Text() != "KEYUPDATE" {
		}
	}
	for i := range uint32(4) {
		newKeys()
		c.request(getState(i + 1))
		c.answer(i + 1)
	}
	// Each costs an answer, which nobody may read: who goes on with it is closed.
	secured := nbioOf(s, "ann").secured
	secured.mu.Lock()
	if secured.unasked != 4 {
		t.Errorf("%d records that no session wrote, want 4", secured.unasked)
	}
	secured.unasked = unaskedMax
	secured.mu.Unlock()
	newKeys()
	_, _ = conn.Write(clientMessage(wire.JSON, getState(9))) // the client may have seen the end already
	eventually(t, "the end of the session", func() bool { return s.Stats().Sessions == 0 })
}

func TestCertificatesAreReloaded(t *testing.T) {
	_, l := newSecured(t, Options{})
	served := func() string {
		conn, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	later := func() { // as if lookEach had passed
		l.certificates.mu.Lock()
		defer l.certificates.mu.Unlock()
		l.certificates.looked = time.Time{}
	}
	writeCertificate(t, l.options.CertFile, l.options.KeyFile, "second")
	if name := served(); name != "first" {
		t.Errorf("served %q at once", name)
	}
	later()
	if name := served(); name != "second" {
		t.Errorf("served %q after a change", name)
	}
	if err := os.WriteFile(l.options.CertFile, []byte("half a fi"), 0o600); err != nil {
		t.Fatal(err)
	}
	later()
	if name := served(); name != "second" {
		t.Errorf("served %q after a mistake", name)
	}
	later()
	served()
	if stats := l.Stats(); stats.CertificateErrors != 1 || time.Until(stats.CertificateExpires) <= 0 {
		t.Errorf("stats %+v", stats)
	}
	if _, err := NewListener(l.Listener, ListenerOptions{CertFile: l.options.CertFile, KeyFile: l.options.KeyFile}); err == nil {
		t.Error("a listener began with half a certificate")
	}
}
