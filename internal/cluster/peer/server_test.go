package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/memnet"
	"github.com/parleychat/parley/internal/test/testenv"
)

var network memnet.Network

type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.b.String(), text)
}

// startServer starts the port of member 1 of cluster 7, whose replica is not running.
func startServer(t *testing.T, c *Credentials) (*Server, *logBuffer) {
	address, log := network.Address(), &logBuffer{}
	s, err := Listen(ServerOptions{
		Dialer: network.Dial, Listener: network.Listen,
		Listen: address, Address: address, Credentials: c, Logger: slog.New(slog.NewTextHandler(log, nil)),
		Status: func(shard.ID) *Status { return &Status{Self: address, Nodes: []Node{{Address: address}}} },
	})
	check(t, err)
	s.Identify(7)
	s.IdentifyMember(shard.Meta, 1)
	s.Start()
	t.Cleanup(func() { check(t, s.Close()) })
	return s, log
}

func startClient(t *testing.T, s *Server, c *Credentials) (*Client, *logBuffer) {
	client, log := Dialer(network.Dial).NewClient([]string{s.opts.Address}, c), &logBuffer{}
	client.Logger = slog.New(slog.NewTextHandler(log, nil))
	t.Cleanup(client.Close)
	return client, log
}

// expired returns credentials of the same CA whose certificate has expired since they were loaded.
func expired(t *testing.T, c *Credentials) *Credentials {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(c.dir)))
	check(t, renew(dir, time.Now().Add(-time.Hour)))
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certFile), filepath.Join(dir, keyFile))
	check(t, err)
	config := c.current().Clone()
	config.Certificates, config.GetClientCertificate = []tls.Certificate{pair}, nil
	return &Credentials{dir: dir, config: config}
}

// otherName returns credentials of the same CA whose certificate is for another service.
func otherName(t *testing.T, c *Credentials) *Credentials {
	ca, err := tls.LoadX509KeyPair(filepath.Join(c.dir, caFile), filepath.Join(c.dir, caKeyFile))
	check(t, err)
	cert, key, err := issue(&x509.Certificate{DNSNames: []string{"other"}, NotAfter: time.Now().Add(time.Hour)}, &ca)
	check(t, err)
	pair, err := tls.X509KeyPair(cert, key)
	check(t, err)
	config := c.current().Clone()
	config.Certificates, config.GetClientCertificate = []tls.Certificate{pair}, nil
	return &Credentials{dir: t.TempDir(), config: config}
}

func TestRefusals(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		own, foreign := newCredentials(t), newCredentials(t)
		trusting := &Credentials{dir: t.TempDir(), config: foreign.current().Clone()}
		trusting.config.RootCAs = own.current().RootCAs
		anonymous := &Credentials{dir: t.TempDir(), config: own.current().Clone()}
		anonymous.config.Certificates, anonymous.config.GetClientCertificate = nil, nil
		for name, c := range map[string]struct {
			server, client *Credentials
			change         func(*identity)
			want           error
		}{
			"other CA":           {own, foreign, nil, ErrCertificate},
			"client of other CA": {own, trusting, nil, ErrCertificate},
			"no certificate":     {own, anonymous, nil, ErrCertificate},
			"client's name":      {own, otherName(t, own), nil, ErrCertificate},
			"server's name":      {otherName(t, own), own, nil, ErrCertificate},
			"expired client":     {own, expired(t, own), nil, ErrCertificate},
			"expired server":     {expired(t, own), own, nil, ErrCertificate},
			"plain client":       {own, nil, nil, ErrTLSMismatch},
			"plain server":       {nil, own, nil, ErrTLSMismatch},
			"other cluster":      {own, own, func(i *identity) { i.Cluster = 8 }, ErrOtherCluster},
			"duplicate ID":       {nil, nil, func(i *identity) { i.ID, i.Address = 1, "127.0.0.1:1" }, ErrDuplicateID},
			"newer protocol":     {own, own, func(i *identity) { i.ProtocolMin, i.ProtocolMax = protocolMax+1, protocolMax+1 }, ErrIncompatible},
			"old node":           {own, own, func(i *identity) { i.Release, i.Address = "v0.6.0-dev", "127.0.0.1:1" }, ErrIncompatible},
			"old tool":           {own, own, func(i *identity) { i.Release = "v0.6.0" }, ErrIncompatible},
			"oldest node":        {own, own, func(i *identity) { i.Release, i.Address = release.Oldest+"-dev", "127.0.0.1:1" }, nil},
			"tool of 0.7.0":      {own, own, func(i *identity) { i.Release = "" }, nil},
			"common protocol":    {own, own, func(i *identity) { i.ProtocolMax++ }, nil},
		} {
			t.Log(name)
			s, serverLog := startServer(t, c.server)
			client, clientLog := startClient(t, s, c.client)
			if c.change != nil {
				c.change(client.self.Load())
			}
			for range 3 {
				if _, err := client.Status(t.Context()); !errors.Is(err, c.want) {
					t.Fatalf("got %v, want %v", err, c.want)
				}
			}
			if c.want == nil {
				continue
			}
			if err := client.Invite(t.Context(), "127.0.0.1:1"); !errors.Is(err, c.want) {
				t.Errorf("Invite: %v", err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if _, err := client.DialLeader(ctx, shard.Meta); !errors.Is(err, c.want) {
				t.Errorf("DialLeader: %v", err)
			}
			testenv.Eventually(t, "the server logs it", func() bool { return serverLog.count(c.want.Error()) > 0 })
			if there, here := serverLog.count("\n"), clientLog.count(c.want.Error()); there != 1 || here != 1 {
				t.Errorf("logged %d times by the server and %d times by the client", there, here)
			}
		}
	})
}

// An old node accepts the hello, so the caller must refuse the reply. It then asks for no change.
func TestOldNodeIsRefusedByItsCallers(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s, _ := startServer(t, nil)
		old := *s.self.Load()
		old.Release = "v0.6.0-dev+5a6372b30915"
		s.self.Store(&old)
		client, log := startClient(t, s, nil)
		_, statusErr := client.Status(t.Context())
		_, joinErr := client.Shard(shard.Meta).Join(t.Context())
		for _, err := range []error{statusErr, joinErr, client.Remove(t.Context(), "127.0.0.1:1")} {
			if !errors.Is(err, ErrIncompatible) || !strings.Contains(err.Error(), old.Release) {
				t.Errorf("got %v, want a refusal of %s", err, old.Release)
			}
		}
		if n := log.count("stop all processes"); n != 1 {
			t.Errorf("logged the way to upgrade %d times", n)
		}
	})
}

func TestClientThatNamesNoTargetIsTooOld(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s, _ := startServer(t, nil)
		conn, err := network.Dial(t.Context(), s.opts.Address)
		check(t, err)
		defer conn.Close()
		h := hello{identity: identity{ProtocolMin: 1, ProtocolMax: 1}, request: request{Purpose: forWatch}}
		if _, err := (&Conn{conn: conn, timeout: time.Minute}).greet(h); !errors.Is(err, ErrIncompatible) {
			t.Errorf("got %v, want %v", err, ErrIncompatible)
		}
	})
}

func TestBadRequests(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s, log := startServer(t, nil)
		client, _ := startClient(t, s, nil)
		for purpose, want := range map[string]error{"later": ErrIncompatible, forLeader: replica.ErrNotLeader, forRemove: replica.ErrNotLeader} {
			if _, _, err := client.open(t.Context(), s.opts.Address, request{Purpose: purpose}); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", purpose, err, want)
			}
		}
		for request, want := range map[string]string{"GET / HTTP/1.1\r\n\r\n": "does not speak", magic + "\xff\xff\xff\xff": "the limit is"} {
			conn, err := network.Dial(t.Context(), s.opts.Address)
			check(t, err)
			_, err = io.WriteString(conn, request)
			check(t, err)
			if answer, err := io.ReadAll(conn); err != nil || !strings.Contains(string(answer), want) {
				t.Errorf("%q: %q, %v", request, answer, err)
			}
			conn.Close()
		}
		if n := log.count("does not speak"); n != 1 {
			t.Errorf("logged the wrong protocol %d times", n)
		}
	})
}

func TestSendNeverWaitsAndSilentStreamIsReplaced(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s, _ := startServer(t, nil)
		l, err := network.Listen(network.Address())
		check(t, err)
		defer l.Close()
		stream := s.startStream(t.Context(), l.Addr().String(), 64<<10)
		for range 2 { // the receiver answers the handshake, and then neither reads nor pings
			conn, err := l.Accept()
			check(t, err)
			defer conn.Close()
			for range 1000 {
				stream.add(shard.Meta, &replica.Message{})
			}
			stream.mu.Lock()
			if stream.bytes[shard.Meta] > stream.limit || len(stream.queue) == 0 {
				t.Errorf("queued %d messages of %d bytes", len(stream.queue), stream.bytes[shard.Meta])
			}
			stream.mu.Unlock()
			check(t, (&Conn{conn: conn, timeout: time.Minute}).send(magic, reply{}))
		}
	})
}
