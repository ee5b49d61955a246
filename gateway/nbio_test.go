//go:build linux

package gateway

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// TestNewcomerSurvivesItsPredecessor gives a newcomer the descriptor of a
// connection that was closed while its event waits in the poller's batch. The
// event must not end the newcomer.
func TestNewcomerSurvivesItsPredecessor(t *testing.T) {
	s, b, addr := newServer(t, Options{Pollers: 1})
	answer := b.submit
	entered, leave := make(chan struct{}), make(chan struct{})
	b.submit = func(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
		if who.User == user("gate") {
			entered <- struct{}{}
			<-leave
		}
		answer(session, who, requests)
	}
	gate, old := dial(t, addr, "gate", wire.Binary), dial(t, addr, "old", wire.Binary)
	eventually(t, "both to be in the poller", func() bool { return nbioOf(s, "gate") != nil && nbioOf(s, "old") != nil })
	predecessor := nbioOf(s, "old").conn
	client, newcomer := pair(t)

	gate.request(getState(1))
	<-entered // The poller is held. What happens now is one batch, in this order:
	gate.request(getState(2))
	time.Sleep(20 * time.Millisecond)
	s.lanes[0].poller.post(task{kind: taskBarrier, done: make(chan struct{})}) // the bell
	time.Sleep(20 * time.Millisecond)
	_ = old.conn.(*net.TCPConn).SetLinger(0)
	old.conn.Close()
	time.Sleep(20 * time.Millisecond)
	leave <- struct{}{}
	<-entered // held again, by the first event of the batch

	fillBelow(t, predecessor.Hash())
	_ = predecessor.Close() // as a failed write does
	c, err := s.admit(parley.Identity{User: user("fresh")}, parley.DeviceID{}, [16]byte{}, wire.Binary, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.lanes[0].poller.adopt(newcomer, c, nil); err != nil {
		t.Fatal(err)
	}
	leave <- struct{}{}

	eventually(t, "the newcomer to be in the poller", func() bool { return nbioOf(s, "fresh") != nil })
	if got := nbioOf(s, "fresh").conn.Hash(); got != predecessor.Hash() {
		t.Fatalf("the newcomer has descriptor %d, its predecessor had %d: nothing was tested", got, predecessor.Hash())
	}
	s.lanes[0].poller.barrier() // the batch is over
	client.request(getState(1))
	client.answer(1)
}

// TestKernelHoldsLittle pushes to a client that does not read, until its pushes
// are dropped: what the kernel has taken by then and could not send is bounded.
func TestKernelHoldsLittle(t *testing.T) {
	s, _, addr := newServer(t, Options{})
	dial(t, addr, "deaf", wire.Binary)
	eventually(t, "the session to be in the poller", func() bool { return nbioOf(s, "deaf") != nil })
	push := &wire.ServerMessage{Message: &wire.Message{Text: strings.Repeat("x", 4<<10)}}
	eventually(t, "a dropped push", func() bool {
		s.Push([]parley.UserID{user("deaf")}, 0, push)
		s.Flush()
		return s.Stats().PushesDropped > 0
	})
	unsent, err := unix.IoctlGetInt(nbioOf(s, "deaf").conn.Hash(), unix.SIOCOUTQ)
	if err != nil {
		t.Fatal(err)
	}
	if most := unsentMax + 64<<10; unsent > most { // and what was begun below the bound
		t.Errorf("the kernel holds %d bytes for a client that does not read, want %d at most", unsent, most)
	}
}

// pair is a connection with a client of the binary subprotocol at one end.
func pair(t *testing.T) (*client, *net.TCPConn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	_ = dialed.SetDeadline(time.Now().Add(30 * time.Second))
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c := newClient(t, dialed)
	c.protocol = wire.Binary
	return c, accepted.(*net.TCPConn)
}

// fillBelow takes every free descriptor below one that is in use.
func fillBelow(t *testing.T, fd int) {
	t.Helper()
	for {
		f, err := os.Open(os.DevNull)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		if int(f.Fd()) > fd {
			return
		}
	}
}

// TestDescriptorsAreNotInherited looks at every descriptor of the process: those
// of sockets must be closed in child processes.
func TestDescriptorsAreNotInherited(t *testing.T) {
	_, _, addr := newServer(t, Options{})
	c := dial(t, addr, "ann", wire.Binary)
	c.request(getState(1))
	c.answer(1)
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	sockets := 0
	for _, e := range entries {
		target, err := os.Readlink("/proc/self/fd/" + e.Name())
		if err != nil || !strings.HasPrefix(target, "socket:") {
			continue
		}
		sockets++
		var fd uintptr
		fmt.Sscan(e.Name(), &fd)
		if flags, _, errno := syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_GETFD, 0); errno == 0 && flags&syscall.FD_CLOEXEC == 0 {
			t.Errorf("descriptor %d (%s) is inherited", fd, target)
		}
	}
	if sockets < 4 {
		t.Errorf("only %d sockets found", sockets)
	}
}

// fewDescriptors is set in the environment of TestDescriptorsRunOut's other half.
const fewDescriptors = "PARLEY_FEW_DESCRIPTORS"

// TestDescriptorsRunOut runs its other half in a process with few descriptors.
func TestDescriptorsRunOut(t *testing.T) {
	if os.Getenv(fewDescriptors) != "" {
		descriptorsRunOut(t)
		return
	}
	child := exec.Command(os.Args[0], "-test.run", "^TestDescriptorsRunOut$", "-test.v")
	child.Env = append(os.Environ(), fewDescriptors+"=1")
	if out, err := child.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS") {
		t.Errorf("%v\n%s", err, out)
	}
}

// descriptorsRunOut connects until newcomers are refused, then takes the reserve
// too, as a store would that does not know of it. Sessions go on; with room there
// are new ones.
func descriptorsRunOut(t *testing.T) {
	limit := syscall.Rlimit{Cur: 128, Max: 128}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	_, _, l := newListening(t, Options{}, ListenerOptions{DescriptorReserve: 40})
	addr := l.Addr().String()
	witness := dial(t, addr, "witness", wire.Binary)
	var clients []*client // their ends are descriptors of ours too
	for i := 0; ; i++ {
		c, response := ask(t, local(t, addr), handshakeOf(fmt.Sprint("user", i), wire.Binary, nil))
		clients = append(clients, c)
		if response.StatusCode == http.StatusServiceUnavailable {
			_, _ = io.Copy(io.Discard, c.reader) // to the end: its descriptor is free again
			break
		}
	}
	if l.Stats().Descriptors == 0 {
		t.Errorf("stats %+v", l.Stats())
	}
	// Nothing may take or leave a descriptor while they are counted below.
	eventually(t, "all to be settled", func() bool { return l.Stats().Waiting == 0 })
	late := local(t, addr)
	eventually(t, "the late one", func() bool { return l.Stats().Waiting == 1 })
	var files []*os.File
	for {
		f, err := os.Open(os.DevNull)
		if errors.Is(err, syscall.EMFILE) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	if len(files) < 20 {
		t.Errorf("only %d descriptors were left for others", len(files))
	}
	files[0].Close()
	blocked := local(t, addr) // takes the last one: accept has none
	eventually(t, "an accept to fail", func() bool { return l.Stats().AcceptErrors > 3 })
	began, before := time.Now(), l.Stats().AcceptErrors
	time.Sleep(time.Second)
	if n := l.Stats().AcceptErrors - before; float64(n) > 10*time.Since(began).Seconds() {
		t.Errorf("%d accepts in %v", n, time.Since(began))
	}
	witness.request(getState(1))
	witness.answer(1)
	for _, f := range files[1:] {
		f.Close()
	}
	for _, c := range clients {
		c.conn.Close()
	}
	late.Close()
	blocked.Close()
	eventually(t, "room", func() bool {
		c, response := ask(t, local(t, addr), handshakeOf("new", wire.Binary, nil))
		c.conn.Close()
		return response.StatusCode == http.StatusSwitchingProtocols
	})
}
