package node

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
)

// storm is a crowd whose sockets are all cut at once, and who all come back at
// once, again and again until they are let in: nobody waits, nobody heeds
// Retry-After. Its sockets are bare, so that the clients cost little.
type storm struct {
	addr       string
	handshakes []string
	conns      []net.Conn
	tries      atomic.Int64
}

func newStorm(url, keyFile string, size int) (*storm, error) {
	keys, err := auth.LoadKeys(keyFile)
	if err != nil {
		return nil, err
	}
	s := &storm{addr: strings.TrimPrefix(url, "http://"), conns: make([]net.Conn, size)}
	for i := range size {
		token, err := auth.Sign(keys[0], auth.Claims{Subject: fmt.Sprint("user-", i), Expires: time.Now().Add(time.Hour)})
		if err != nil {
			return nil, err
		}
		s.handshakes = append(s.handshakes, fmt.Sprintf("GET /ws?device=%032x&name=phone HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\n"+
			"Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"+
			"Sec-WebSocket-Protocol: parley.v1.proto\r\nAuthorization: Bearer %s\r\n\r\n", i+1, s.addr, token))
	}
	return s, nil
}

// reset cuts every socket.
func (s *storm) reset() {
	for _, c := range s.conns {
		if c != nil {
			_ = c.(*net.TCPConn).SetLinger(0)
			_ = c.Close()
		}
	}
}

// rush connects everybody at once. It returns an error if one is not in after
// patience.
func (s *storm) rush(patience time.Duration) error {
	late := time.Now().Add(patience)
	var missing atomic.Int64
	var running sync.WaitGroup
	for i := range s.conns {
		running.Go(func() {
			for s.conns[i] = nil; s.conns[i] == nil; {
				if time.Now().After(late) {
					missing.Add(1)
					return
				}
				s.conns[i] = s.try(i, late)
			}
		})
	}
	running.Wait()
	if n := missing.Load(); n > 0 {
		return fmt.Errorf("%d of %d are not in after %v", n, len(s.conns), patience)
	}
	return nil
}

// try is nil if the server does not let the client in.
func (s *storm) try(i int, late time.Time) net.Conn {
	s.tries.Add(1)
	c, err := net.DialTimeout("tcp", s.addr, time.Until(late))
	if err != nil {
		return nil
	}
	_ = c.SetDeadline(late)
	answer := make([]byte, len("HTTP/1.1 101"))
	if _, err = io.WriteString(c, s.handshakes[i]); err == nil {
		_, err = io.ReadFull(c, answer)
	}
	if err != nil || !strings.HasSuffix(string(answer), " 101") {
		_ = c.Close()
		return nil
	}
	return c
}

// TestStormIsLetIn has a crowd come back at once, twice. Hardly anybody is sent
// away, for they stand in line.
func TestStormIsLetIn(t *testing.T) {
	dir := t.TempDir()
	const patience = 2 * time.Minute
	n := start(t, dir, func(c *Config) { c.Gateway.AuthenticateTimeout, c.Front.HeaderTimeout = patience, patience })
	s, err := newStorm(n.URL(), filepath.Join(dir, auth.DevelopmentKeyFile), 500)
	if err != nil {
		t.Fatal(err)
	}
	defer s.reset()
	for range 3 {
		s.reset()
		if err := s.rush(patience); err != nil {
			t.Fatal(err)
		}
	}
	if tries := s.tries.Load(); tries != 3*500 {
		t.Errorf("%d tries for %d sessions", tries, 3*500)
	}
	if front := n.Stats().Front; front.Waiting > front.WaitingMax || front.Silent > 0 {
		t.Errorf("stats %+v", front)
	}
}

// BenchmarkStorm cuts 10,000 sockets at once and measures until all are back, in
// seconds, with the clients in a process of their own on the same machine. Run it
// with -benchtime 3x: each round is a storm.
func BenchmarkStorm(b *testing.B) {
	const size = 10_000
	raise(b)
	dir := b.TempDir()
	n, err := Open(Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet()})
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := n.Close(); err != nil {
			b.Error(err)
		}
	}()
	clients := exec.Command(os.Args[0])
	clients.Env = append(os.Environ(), crowdURL+"="+n.URL(), crowdStorm+"=1",
		crowdKey+"="+filepath.Join(dir, auth.DevelopmentKeyFile), crowdSize+"="+strconv.Itoa(size))
	clients.Stderr = os.Stderr
	in, err1 := clients.StdinPipe()
	out, err2 := clients.StdoutPipe()
	if err := errors.Join(err1, err2, clients.Start()); err != nil {
		b.Fatal(err)
	}
	defer func() { _ = in.Close(); _ = clients.Wait() }()
	said := bufio.NewReader(out)
	storm := func() (took time.Duration, tries int) {
		fmt.Fprintln(in)
		if _, err := fmt.Fscanln(said, &took, &tries); err != nil {
			b.Fatal("the clients did not come back: ", err)
		}
		return took, tries
	}
	storm() // nobody was there before
	var total, longest time.Duration
	tries, rounds, used := 0, 0, cpu()
	for b.Loop() {
		took, tried := storm()
		total, longest, tries, rounds = total+took, max(longest, took), tries+tried, rounds+1
	}
	stats := n.Stats()
	b.Logf("%d closed as silent, %d refused after their wait", stats.Front.Silent, stats.Gateway.Refused.Authenticating)
	b.ReportMetric(total.Seconds()/float64(rounds), "s/storm")
	b.ReportMetric(longest.Seconds(), "s-longest")
	b.ReportMetric(float64(tries)/float64(rounds*size), "tries/client")
	b.ReportMetric(float64((cpu()-used).Microseconds())/float64(rounds*size), "cpu-µs/client")
}

// crowdStorm is set in the environment of BenchmarkStorm's clients.
const crowdStorm = "PARLEY_CROWD_STORM"

// storms has one for each line on standard input, and says how long it took and
// how often the clients tried.
func storms() int {
	size, err := strconv.Atoi(os.Getenv(crowdSize))
	if err != nil {
		return 2
	}
	s, err := newStorm(os.Getenv(crowdURL), os.Getenv(crowdKey), size)
	for lines := bufio.NewScanner(os.Stdin); err == nil && lines.Scan(); {
		s.tries.Store(0)
		s.reset()
		began := time.Now()
		err = s.rush(time.Minute)
		fmt.Println(int64(time.Since(began)), s.tries.Load())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
