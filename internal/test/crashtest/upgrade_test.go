package crashtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// install puts a binary in the place of another, as packages do.
func install(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to+".new", b, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(to+".new", to); err != nil {
		t.Fatal(err)
	}
}

// A server is upgraded under load: nothing that it took is lost, and nothing refused
// for good. A binary that does not start changes nothing.
func TestUpgrade(t *testing.T) {
	bin, err := ordinary()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	here := filepath.Join(dir, "parley")
	install(t, bin, here)
	s := mustStart(t, launch{bin: here, dir: filepath.Join(dir, "data"), flags: []string{"--gateways", "2"}})
	p := newParty(t, s, filepath.Join(dir, "data"), 8)
	before, err := children(s)
	if err != nil {
		t.Fatal(err)
	}

	install(t, "/bin/false", here)
	hangUp(t, s, `upgrade failed.*gateway 1`)
	if now, err := children(s); err != nil || fmt.Sprint(now) != fmt.Sprint(before) {
		t.Errorf("processes %v became %v by an upgrade to nothing: %v", before, now, err)
	}
	if n := p.cut(); n > 0 {
		t.Errorf("%d devices lost their connection by an upgrade to nothing", n)
	}

	install(t, bin, here)
	hangUp(t, s, `(upgraded;)`)
	now, err := children(s)
	if err != nil {
		t.Fatal(err)
	}
	for name, pid := range now {
		file, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		if err != nil || pid == before[name] || strings.HasSuffix(file, "(deleted)") {
			t.Errorf("%s is process %d, which was %d, of %s: %v", name, pid, before[name], file, err)
		}
	}
	t.Logf("%d messages, %d of 16 devices connected anew", p.end(s, filepath.Join(dir, "data")), p.cut())
}

// A gateway that hangs is replaced all the same, and keeps nobody from stopping the
// server.
func TestUpgradeOfWhatHangs(t *testing.T) {
	t.Parallel()
	s := mustStart(t, launch{dir: t.TempDir(), flags: []string{"--gateways", "1", "--drain-timeout", "100ms"}})
	for _, name := range []string{"gateway 1", "store"} {
		before, err := children(s)
		if err != nil {
			t.Fatal(err)
		}
		freeze(t, before[name])
		if name == "store" {
			break
		}
		hangUp(t, s, `(upgraded;)`)
	}
	if err := s.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := s.Exits(1); err != nil { // a killed store may not have shipped the end of its log
		t.Error(err)
	}
}

// hangUp has a server upgrade itself, and waits for what it says of that.
func hangUp(t *testing.T, s *server.Process, says string) {
	t.Helper()
	if err := s.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if _, err := s.AwaitLog(says); err != nil {
		t.Fatal(err)
	}
}
