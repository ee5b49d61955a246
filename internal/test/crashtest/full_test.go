package crashtest

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wire"
)

// TestFullDisk fills the disk under a server whose users talk: below its reserve,
// and from there to the last byte. Sends are refused and nothing else is; when
// there is room again they are taken by the same process. In the end everything
// that was acknowledged is there, and the folder is sound.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		leave []int64 // bytes, one filling after the other
	}{{"from the reserve on", []int64{8 << 20, 0}}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			newDisk(t, 256<<20).fillUnder(t, c.leave)
		})
	}
}

type disk struct{ *server.Disk }

// newDisk mounts a disk until the test ends.
func newDisk(t *testing.T, size int) *disk {
	t.Helper()
	testenv.Require(t, "unshare", "nsenter")
	d, err := server.MountDisk(t, size)
	if err != nil {
		t.Skipf("cannot mount in a user namespace: %v", err)
	}
	return &disk{d}
}

// fill leaves so much room at most.
func (d *disk) fill(t *testing.T, leave int64) {
	t.Helper()
	if err := d.Fill(leave); err != nil {
		t.Fatal(err)
	}
}

// makeRoom takes away what fill wrote.
func (d *disk) makeRoom(t *testing.T) {
	t.Helper()
	if err := d.Free(); err != nil {
		t.Fatal(err)
	}
}

func (d *disk) fillUnder(t *testing.T, leave []int64) {
	l, dir := launch{dir: filepath.Join(d.Inside, "data"), under: d.Enter}, filepath.Join(d.Outside, "data")
	s := mustStart(t, l)
	bob := openLine(t, s, dir, "bob", wire.Binary)
	k := &talker{line: openLine(t, s, dir, "ann", wire.Binary), size: 16 << 10} // several heads a second
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	k.await(t, s, "flushes before the disk is full", func() bool { return figure(t, s, "parley_engine_flushes_total") >= 2 })
	for _, bytes := range leave {
		d.fill(t, bytes)
		k.await(t, s, "sends refused", func() bool { return k.refusing.Load() })
	}
	taken := k.taken.Load()
	for range looks {
		d.look(t, s, dir, bob, k.room)
		time.Sleep(100 * time.Millisecond) // for what the server does in the background
	}
	if now := k.taken.Load(); now != taken {
		t.Logf("%d sends were taken between the first refusal and the last", now-taken)
	}
	d.makeRoom(t)
	taken, flushes := k.taken.Load(), figure(t, s, "parley_engine_flushes_total")
	k.await(t, s, "sends taken again, and flushed", func() bool {
		return k.taken.Load() > taken+100 && figure(t, s, "parley_engine_flushes_total") > flushes
	})
	k.stop.Store(true)
	if err := <-talked; err != nil {
		t.Fatal(err)
	}
	stop(t, s)
	d.judge(t, l, dir, k)
}

// looks is how often a test looks at a server whose disk is full.
const looks = 15

// look asks for everything that goes on while the disk is full.
func (d *disk) look(t *testing.T, s *server.Process, dir string, bob *line, room parley.ConversationID) {
	t.Helper()
	if m := bob.ask(&wire.Request{History: &wire.History{Conversation: room[:], From: 1}}); m.Page == nil || len(m.Page.Items) == 0 {
		t.Fatalf("history: %v", m)
	}
	if m := bob.ask(&wire.Request{Sync: &wire.Sync{}}); m.SyncPage == nil || len(m.SyncPage.States) != 1 {
		t.Fatalf("sync: %v", m)
	}
	again := openLine(t, s, dir, "bob", wire.JSON)
	m := again.ask(&wire.Request{Presence: &wire.GetPresence{Users: []string{"ann"}}})
	if m.Presences == nil || len(m.Presences.Presences) != 1 || !m.Presences.Presences[0].Online {
		t.Fatalf("presence: %v", m)
	}
	_ = again.conn.Close()
	for _, path := range []string{"/healthz", "/readyz"} {
		if status, said := health(t, s, path); status != http.StatusOK || !strings.Contains(said, `"disk_full"`) {
			t.Fatalf("%s: %d %s", path, status, said)
		}
	}
}

// judge holds the folder, and the next server on it, to what was acknowledged.
func (d *disk) judge(t *testing.T, l launch, dir string, k *talker) {
	t.Helper()
	defer strict.Check(t)
	r, err := verify.Folder(vfs.Default, dir, nil)
	if err != nil || len(r.Flaws) > 0 {
		t.Fatalf("verify: %v, %v", err, r)
	}
	s := mustStart(t, l)
	texts := openLine(t, s, dir, "bob", wire.Binary).texts(k.room)
	if len(texts) != int(k.taken.Load()) {
		t.Fatalf(strict.Marker+"%d messages were acknowledged and %d are there", k.taken.Load(), len(texts))
	}
	for i, text := range texts {
		if want := fmt.Sprintf("%d ann: %s", i+1, k.text(i+1)); text != want {
			t.Fatalf("message %d is %.40q, want %.40q", i+1, text, want)
		}
	}
	t.Logf("%d sends were acknowledged, and are there; %d were refused", k.taken.Load(), k.refused.Load())
}
