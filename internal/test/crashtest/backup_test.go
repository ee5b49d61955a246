package crashtest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wire"
)

// command is a call of the binary.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	return (&server.Process{Args: args}).Command(t.Context())
}

func mustRun(t *testing.T, args ...string) {
	t.Helper()
	if slices.Contains(args, "verify") {
		defer strict.Check(t)
	}
	if said, err := command(t, args...).CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", args, err, said)
	}
}

// The folder is put back from a backup, which was made while the server ran.
func TestRestoredBackup(t *testing.T) {
	t.Parallel()
	place := filepath.Join(t.TempDir(), "backups")
	restored(t, func(s *server.Process, dir string) *server.Process {
		mustRun(t, "backup", "create", place, "--data", dir)
		return s
	}, func(dir string) error {
		key, err := os.ReadFile(filepath.Join(dir, "dev.key")) // which no backup has
		if err != nil {
			return err
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		mustRun(t, "backup", "restore", place, dir)
		return os.WriteFile(filepath.Join(dir, "dev.key"), key, 0o600)
	})
}

// Backups are made under load, some of them killed on the way, and one behind a server that
// was killed. In each is what was acknowledged before it was begun, and nothing that was sent
// when it had ended.
func TestBackupUnderLoad(t *testing.T) {
	for name, flags := range map[string][]string{"one process": nil, "gateways": {"--gateways", "2"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := &backedUp{t: t, dir: filepath.Join(t.TempDir(), "data"), place: filepath.Join(t.TempDir(), "backups")}
			s := mustStart(t, launch{dir: b.dir, flags: flags})
			for i := range 4 {
				l := openLine(t, s, b.dir, fmt.Sprint("user-", i), wire.Binary)
				openLine(t, s, b.dir, fmt.Sprint("peer-", i), wire.Binary)
				b.talkers = append(b.talkers, &talker{line: l, room: l.direct(fmt.Sprint("peer-", i)), size: 1000})
			}
			var talking sync.WaitGroup
			for _, k := range b.talkers {
				talking.Go(func() { _ = k.talk() }) // until the server is killed
			}
			for range setting(t, "PARLEY_BACKUPS", 3) {
				b.killedOnTheWay()
				b.backUp()
			}
			b.isTalking()
			s.Kill()
			talking.Wait()
			b.backUp()
			mustRun(t, "backup", "prune", b.place, "--keep-last", "2")
			mustRun(t, "backup", "verify", b.place)
		})
	}
}

// The log is sent under load, by a process that is killed now and then. The server is
// killed, and its folder lost: all that was acknowledged comes back, or what was at a moment.
func TestRestoreToAMoment(t *testing.T) {
	t.Parallel()
	b := &backedUp{t: t, dir: filepath.Join(t.TempDir(), "data"), place: filepath.Join(t.TempDir(), "backups")}
	// Nothing holds the log back for who sends it, and he may be kept from that for seconds: in files of
	// 1 MiB it would be gone by then.
	s := mustStart(t, launch{dir: b.dir, flags: []string{"--head-size", "16MiB"}})
	for i := range 4 {
		l := openLine(t, s, b.dir, fmt.Sprint("user-", i), wire.Binary)
		openLine(t, s, b.dir, fmt.Sprint("peer-", i), wire.Binary)
		b.talkers = append(b.talkers, &talker{line: l, room: l.direct(fmt.Sprint("peer-", i)), size: 2000})
	}
	mustRun(t, "backup", "create", b.place, "--data", b.dir)
	var talking sync.WaitGroup
	for _, k := range b.talkers {
		talking.Go(func() { _ = k.talk() }) // until the server is killed
	}
	type moment struct {
		at             time.Time
		before, behind []uint64
	}
	var moments []moment
	for range setting(t, "PARLEY_BACKUPS", 3) {
		sender := command(t, "backup", "log", b.place, "--data", b.dir, "--every", "20ms")
		if err := sender.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(300*time.Millisecond + rand.N(300*time.Millisecond))
		m := moment{before: b.taken()}
		m.at = time.Now()
		m.behind = b.taken()
		moments = append(moments, m)
		time.Sleep(rand.N(300 * time.Millisecond))
		_ = sender.Process.Kill()
		_ = sender.Wait()
	}
	b.isTalking()
	s.Kill()
	talking.Wait()
	mustRun(t, "backup", "log", b.place, "--data", b.dir, "--once")
	for _, m := range moments {
		b.restored(m.before, m.behind, "--to", m.at.Format(time.RFC3339Nano))
	}
	b.restored(b.taken(), b.taken())
}

// A user is erased with what he wrote. A backup from before
// does not bring him back, once the log was sent or another backup was made.
func TestErasedUserStaysErased(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	s := mustStart(t, launch{dir: dir})
	openLine(t, s, dir, "ann", wire.Binary)
	bob := openLine(t, s, dir, "bob", wire.Binary)
	room := bob.direct("ann")
	bob.send(room, 1, "the secret of bob")
	places := map[string]string{"nothing": t.TempDir(), "log": t.TempDir(), "create": t.TempDir()}
	for _, place := range places {
		mustRun(t, "backup", "create", place, "--data", dir, "--new")
	}
	key, err := command(t, "key", "create", "tool", "--scope", "users", "--data", dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, patience, "bob is erased", func() bool { // the key is known in a moment
		return command(t, "admin", "erase", "bob", "--messages", "--url", "http://"+s.Address, "--key", strings.TrimSpace(string(key))).Run() == nil
	})
	mustRun(t, "backup", "log", places["log"], "--data", dir, "--once")
	mustRun(t, "backup", "create", places["create"], "--data", dir)
	for sent, place := range places {
		list, err := os.ReadDir(filepath.Join(place, "backups"))
		if err != nil || len(list) == 0 {
			t.Fatal(list, err)
		}
		to := filepath.Join(t.TempDir(), "restored")
		mustRun(t, "backup", "restore", place, to, "--backup", list[0].Name())
		r, err := verify.Folder(vfs.Default, to, nil)
		if err != nil || len(r.Flaws) > 0 {
			t.Fatalf(strict.Marker+"%v: %+v", err, r)
		}
		_, there := r.Model.Users[fmt.Sprintf("%d/bob", parley.DefaultTenant)]
		a := r.Model.Conversations[room].Amendments[1]
		if there != (sent == "nothing") || (a != nil && a.Deleted) == there {
			t.Errorf("what was sent: %s; bob is there: %v, and of his message it is known: %+v", sent, there, a)
		}
	}
}

// backedUp is a folder of which backups are made.
type backedUp struct {
	t          *testing.T
	dir, place string
	talkers    []*talker
}

func (b *backedUp) taken() (all []uint64) {
	for _, k := range b.talkers {
		all = append(all, k.taken.Load())
	}
	return all
}

func (b *backedUp) killedOnTheWay() {
	b.t.Helper()
	cmd := command(b.t, "backup", "create", b.place, "--data", b.dir, "--rate", "1MiB")
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	time.Sleep(rand.N(500 * time.Millisecond))
	_ = cmd.Process.Kill() // it may have ended
	_ = cmd.Wait()
}

func (b *backedUp) backUp() {
	b.t.Helper()
	before := b.taken()
	mustRun(b.t, "backup", "create", b.place, "--data", b.dir)
	b.restored(before, b.taken())
}

// isTalking fails where a talker has ended: then there was no load.
func (b *backedUp) isTalking() {
	b.t.Helper()
	for i, k := range b.talkers {
		eventually(b.t, patience, fmt.Sprintf("talker %d has a receipt", i), func() bool { return k.taken.Load() > 0 || k.ended.Load() != nil })
		if end := k.ended.Load(); end != nil {
			b.t.Errorf("talker %d ended behind %d messages: %v", i, k.taken.Load(), *end)
		}
	}
}

// restored restores, and finds what was acknowledged before, and nothing from behind.
func (b *backedUp) restored(before, behind []uint64, flags ...string) {
	b.t.Helper()
	defer strict.Check(b.t)
	dir := filepath.Join(b.t.TempDir(), "restored")
	mustRun(b.t, append([]string{"backup", "restore", b.place, dir}, flags...)...)
	r, err := verify.Folder(vfs.Default, dir, nil)
	if err != nil || len(r.Flaws) > 0 {
		b.t.Fatalf(strict.Marker+"%v: %+v", err, r)
	}
	for i, k := range b.talkers {
		v := r.Model.Conversations[k.room]
		if v == nil {
			b.t.Fatalf("conversation %d is gone", i)
		}
		// One message more may be on its way.
		if n := uint64(len(v.Messages)); n < before[i] || n > behind[i]+1 {
			b.t.Errorf("%d messages were restored; %d were acknowledged before, and %d behind", n, before[i], behind[i])
		}
	}
}
