package crashtest

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestHangingDisk has writes to the log of a real server hang for eight seconds.
// Health says so while they do, no receipt comes before the write has returned, and
// then all goes on, with the process in rotation again.
func TestHangingDisk(t *testing.T) {
	testenv.Require(t, "strace")
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	s := mustStart(t, launch{dir: dir, under: []string{
		"strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=pwrite64", "-e", "inject=pwrite64:delay_enter=8000000:when=100+200",
	}})
	bob := openLine(t, s, dir, "bob", wire.Binary)
	k := &talker{line: openLine(t, s, dir, "ann", wire.Binary), size: 100}
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	for _, path := range []string{"/readyz", "/healthz"} {
		k.await(t, s, path+" says that the disk is slow", func() bool {
			status, said := health(t, s, path)
			return status == http.StatusOK && strings.Contains(said, `"disk_slow"`)
		})
	}
	k.await(t, s, "/readyz says that the disk hangs", func() bool {
		status, said := health(t, s, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(said, `"disk_hangs"`)
	})
	began := time.Now()
	taken, read := k.taken.Load(), bob.ask(&wire.Request{History: &wire.History{Conversation: k.room[:], From: 1}})
	if read.Page == nil || len(read.Page.Items) == 0 {
		t.Errorf("history while the disk hangs: %v", read)
	}
	now := k.taken.Load()
	if status, said := health(t, s, "/healthz"); status != http.StatusOK || !strings.Contains(said, `"disk_hangs"`) {
		t.Logf("the disk does not hang any longer: %d %s", status, said)
	} else if took := time.Since(began); took > 3*time.Second { // a write is said to hang after four
		t.Logf("this test hung for %v itself: another write may hang by now", took)
	} else if now != taken {
		t.Errorf("%d receipts came while no write returned", now-taken)
	}
	k.await(t, s, "sends taken again", func() bool { return k.taken.Load() > taken })
	k.await(t, s, "in rotation again", func() bool {
		status, _ := health(t, s, "/readyz")
		return status == http.StatusOK
	})
	k.stop.Store(true)
	if err := <-talked; err != nil {
		t.Fatal(err)
	}
	if texts := bob.texts(k.room); len(texts) != int(k.taken.Load()) {
		t.Errorf(strict.Marker+"%d messages were acknowledged and %d are there", k.taken.Load(), len(texts))
	}
	s.Kill()
}
