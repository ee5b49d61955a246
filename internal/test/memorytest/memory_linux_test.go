package memorytest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const (
	memory = 512 << 20
	hold   = 4 * time.Second // for which the inputs stay after they have been sent
)

func TestEachInputFits(t *testing.T) {
	testenv.LongOnly(t)
	for _, in := range inputs {
		t.Run(in.name, func(t *testing.T) { load(t, start(t, ""), in) })
	}
}

func TestAllInputsFit(t *testing.T) {
	testenv.LongOnly(t)
	t.Run("flag", func(t *testing.T) { load(t, start(t, ""), inputs...) })
	t.Run("gateways", func(t *testing.T) { load(t, start(t, "", "--gateways", "1"), inputs...) })
	group, err := newCgroup(t)
	if err != nil {
		t.Log("no run in a cgroup:", err)
		return
	}
	t.Run("cgroup", func(t *testing.T) { load(t, start(t, group), inputs...) })
}

// start starts a server with TLS and default settings. It gets its memory from a cgroup, or else from --memory.
func start(t *testing.T, cgroup string, flags ...string) *target {
	s := &target{t: t}
	data := filepath.Join(t.TempDir(), "data")
	p := &server.Process{Name: "server", Data: data, Env: []string{"GOGC=", "GOMEMLIMIT="}}
	p.Args = append([]string{"serve", "--dev", "--data", data, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, flags...)
	p.Args = append(p.Args, s.makeCertificate()...)
	if cgroup == "" {
		p.Env = append(p.Env, fmt.Sprint("PARLEY_MEMORY=", memory))
	} else {
		p.Under = []string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, cgroup}
	}
	p.Cleanup(t)
	if err := p.Launch(); err != nil {
		t.Fatal(err)
	}
	address, err := p.AwaitLog(`listening on https://(.*)\n`)
	if err != nil {
		t.Fatal(err)
	}
	s.Process, p.Address = p, address
	return s
}

// newCgroup makes a memory cgroup for the duration of a test, under version 1 or 2.
func newCgroup(t *testing.T) (string, error) {
	parent, limit := "/sys/fs/cgroup/memory", "memory.limit_in_bytes"
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		parent, limit = "/sys/fs/cgroup", "memory.max"
	}
	dir := filepath.Join(parent, fmt.Sprint("parley-memorytest-", os.Getpid()))
	if err := os.Mkdir(dir, 0o750); err != nil {
		return "", err
	}
	t.Cleanup(func() { testenv.Await(t, func() error { return os.Remove(dir) }) })
	return dir, os.WriteFile(filepath.Join(dir, limit), []byte(strconv.Itoa(memory)), 0)
}

// load sends the inputs at the same time, while a quiet user sends a message ten times a second.
func load(t *testing.T, s *target, inputs ...input) {
	quiet := s.connect("quiet")
	conversation := quiet.create()
	var sends []func()
	for _, in := range inputs {
		sends = append(sends, in.prepare(s))
	}
	var senders sync.WaitGroup
	for _, send := range sends {
		senders.Go(send)
	}
	over := make(chan struct{})
	go func() {
		senders.Wait()
		time.Sleep(hold)
		close(over)
	}()
	defer func() { <-over }()

	sent, refused, kernel, longest := uint32(0), 0, 0, time.Duration(0)
	for done, accepted := false, false; !done || !accepted; time.Sleep(100 * time.Millisecond) {
		select {
		case <-over:
			done = true
		default:
		}
		began := time.Now()
		reply, err := quiet.call(&wire.Request{Send: text(conversation, quiet.stream, sent+1, "hello")})
		longest, accepted = max(longest, time.Since(began)), reply.GetSent() != nil
		switch {
		case err != nil:
			t.Fatalf("the quiet user's session ended: %v", err)
		case accepted:
			sent++
		case reply.Error.GetName() == "overloaded" && refused < 100:
			refused++
		default:
			t.Fatalf("the quiet user got %v after %d refusals", reply.Error, refused)
		}
		kernel = max(kernel, s.kernelBuffers())
	}
	peak, program := peakResident(t, strconv.Itoa(s.PID()))
	peak += program
	t.Logf("peak RSS %d MiB, kernel send buffers %d MiB; quiet user: %d sent, %d refused, longest wait %v",
		peak>>20, kernel>>20, sent, refused, longest.Round(time.Millisecond))
	if peak+kernel >= memory {
		t.Errorf("the server took %d MiB", (peak+kernel)>>20)
	}
	if strings.Contains(s.Log.String(), "gateway disconnected") {
		t.Error("the store disconnected a gateway")
	}
}

// peakResident adds up the peaks of a process and its children, without the program's pages, which they share.
func peakResident(t *testing.T, pid string) (peak, program int) {
	status, err := os.ReadFile("/proc/" + pid + "/status")
	field := func(name string) int {
		match := regexp.MustCompile(name + `:\s*(\d+) kB`).FindSubmatch(status)
		if match == nil {
			t.Fatalf("process %s has ended: %v", pid, err)
		}
		kib, _ := strconv.Atoi(string(match[1])) // digits
		return kib << 10
	}
	program = field("RssFile")
	peak = field("VmHWM") - program
	t.Logf("process %s: peak RSS %d MiB, and %d MiB of the program", pid, peak>>20, program>>20)
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children") // the pattern is valid
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			more, pages := peakResident(t, child)
			peak, program = peak+more, max(program, pages)
		}
	}
	return peak, program
}

// kernelBuffers returns the bytes in the send queues of the server's sockets, including the closed ones.
func (s *target) kernelBuffers() (sum int) {
	_, port, _ := strings.Cut(s.Address, ":")
	number, _ := strconv.Atoi(port)
	local := fmt.Sprintf(":%04X", number)
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		s.t.Error(err)
	}
	for line := range strings.Lines(string(table)) {
		// sl local_address rem_address st tx_queue:rx_queue ...
		if f := strings.Fields(line); len(f) > 4 && strings.HasSuffix(f[1], local) {
			queued, _ := strconv.ParseInt(f[4][:8], 16, 64)
			sum += int(queued)
		}
	}
	return sum
}
