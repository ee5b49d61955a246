//go:build linux && !race

package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

// crowdAddr has this binary be the clients of TestIdleSessionsAreSmall: both ends of
// a socket in one process could not be told apart.
const crowdAddr = "PARLEY_TEST_CROWD"

func init() {
	if addr := os.Getenv(crowdAddr); addr != "" {
		if err := crowd(addr); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// crowd reads from standard input how many sessions there are to be, opens them and
// says so, until the input ends.
func crowd(addr string) error {
	var conns []net.Conn
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		count, err := strconv.Atoi(input.Text())
		if err != nil {
			return err
		}
		joined, errs := make([]net.Conn, count-len(conns)), make([]error, 16)
		var joining sync.WaitGroup
		for part := range errs {
			joining.Go(func() {
				for i := part; i < len(joined) && errs[part] == nil; i += len(errs) {
					joined[i], errs[part] = join(addr, fmt.Sprint("user", len(conns)+i))
				}
			})
		}
		joining.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
		conns = append(conns, joined...)
		fmt.Println(len(conns))
	}
	return nil
}

// join opens a session, sends a request and reads its answer.
func join(addr, name string) (net.Conn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	hello := handshakeOf(name, wire.Binary, nil) + string(clientMessage(wire.Binary, getState(1)))
	if _, err := io.WriteString(conn, hello); err != nil {
		return nil, err
	}
	answer := string(encoded(&wire.ServerMessage{ReplyTo: 1, Done: &wire.Done{}}))
	var got []byte
	for !strings.Contains(string(got), answer) {
		var room [1024]byte
		n, err := conn.Read(room[:])
		if err != nil {
			return nil, fmt.Errorf("after %q: %w", got, err)
		}
		got = append(got, room[:n]...)
	}
	return conn, nil
}

// TestIdleSessionsAreSmall has thousands of clients in another process open a
// session, ask for something and fall silent, and looks what each has added to the
// memory of this process. The first thousand bring what is there once.
func TestIdleSessionsAreSmall(t *testing.T) {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	few, many := 1000, int(min(11_000, files.Cur-200))
	if many < 4000 {
		t.Skipf("%d open files are too few", files.Cur)
	}
	// The clients answer no ping, and on a busy machine the first would be closed before the last has joined.
	s, _, addr := newServer(t, Options{Heartbeat: time.Hour})
	clients := exec.Command(os.Args[0])
	clients.Env = append(os.Environ(), crowdAddr+"="+addr)
	clients.Stderr = os.Stderr
	orders, err := clients.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	said, err := clients.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := clients.Start(); err != nil {
		t.Fatal(err)
	}
	reports := bufio.NewScanner(said)
	grow := func(to int) int64 {
		fmt.Fprintln(orders, to)
		if !reports.Scan() || reports.Text() != strconv.Itoa(to) {
			t.Fatalf("clients said %q", reports.Text())
		}
		if n := s.Stats().Sessions; n != to {
			t.Fatalf("%d sessions, want %d", n, to)
		}
		return resident(t)
	}
	before := grow(few)
	each := (grow(many) - before) / int64(many-few)
	t.Logf("%d bytes of this process for an idle session", each)
	if each > 2<<10 {
		t.Errorf("%d bytes for an idle session", each)
	}
	orders.Close()
	if err := clients.Wait(); err != nil {
		t.Error(err)
	}
	eventually(t, "the end of all sessions", func() bool { return s.Stats().Sessions == 0 })
}
