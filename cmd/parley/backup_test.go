package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// TestBackupUsage has calls that are wrong in themselves end before anything is touched.
func TestBackupUsage(t *testing.T) {
	place := t.TempDir()
	for _, args := range [][]string{
		{"create"},
		{"create", "gs://bucket"},
		{"verify", place, "--sample", "2"},
		{"restore", place},
		{"restore", place, "x", "--to", "yesterday"},
		{"restore", place, "x", "--to", "2026-12-24T18:00:00Z", "--backup", "y"},
		{"prune", place},
		{"prune", place, "--keep-daily", "-1"},
	} {
		if code := run(append([]string{"backup"}, args...)); code != 2 {
			t.Errorf("%q ended with %d", args, code)
		}
	}
}

// An empty place is no error to look at, and nothing to restore; a folder without a store is none
// to make a backup of, and none is made there.
func TestBackupOfNothing(t *testing.T) {
	place, dir := t.TempDir(), t.TempDir()
	if out, code := output(t, "backup", "list", place); code != 0 || !strings.HasPrefix(out, "ID ") {
		t.Errorf("list: %d, %q", code, out)
	}
	for _, args := range [][]string{{"create", place, "--data", dir}, {"log", place, "--data", dir, "--once"}, {"restore", place, filepath.Join(dir, "new")}} {
		if out, code := output(t, append([]string{"backup"}, args...)...); code != 1 {
			t.Errorf("%q: %d, %q", args, code, out)
		}
	}
	if all, err := filepath.Glob(filepath.Join(dir, "*", "*")); err != nil || len(all) > 0 {
		t.Errorf("there is %q, %v", all, err)
	}
}

// emptyStore is a folder with a store in which nothing is yet.
func emptyStore(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	e, err := engine.Open(vfs.Default, dir, engine.Plain{}, engine.Options{ScrubEvery: -1})
	if err == nil {
		err = e.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// mustOutput is what a command prints that succeeds.
func mustOutput(t *testing.T, args ...string) string {
	t.Helper()
	if slices.Contains(args, "verify") {
		defer strict.Check(t)
	}
	out, code := output(t, args...)
	if code != 0 {
		t.Fatalf("%q: %d, %q", args, code, out)
	}
	return out
}

// backUp makes a backup of a folder.
func backUp(t *testing.T, place, dir string, flags ...string) error {
	t.Helper()
	cmd := backupCreateCommand()
	cmd.SetArgs(append([]string{place, "--data", dir}, flags...))
	cmd.SetOut(io.Discard)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	return cmd.ExecuteContext(t.Context())
}

// Of two stores that send their backups to one place, a restore would take the wrong one. Whoever comes behind the other
// is refused, but a store that was copied, or restored, goes on where its backups are.
func TestPlaceIsThatOfOneStore(t *testing.T) {
	place, old := t.TempDir(), emptyStore(t)
	goesOn := func(what, dir string, flags ...string) {
		t.Helper()
		if err := backUp(t, place, dir, flags...); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		mustOutput(t, "backup", "log", place, "--data", dir, "--once")
	}
	refused := func(what, dir string) {
		t.Helper()
		before := mustOutput(t, "backup", "list", place)
		if err := backUp(t, place, dir); err == nil || !strings.Contains(err.Error(), "--new") {
			t.Errorf("%s: %v", what, err)
		}
		if out, code := output(t, "backup", "log", place, "--data", dir, "--once"); code != 1 {
			t.Errorf("%s: its log ends with %d, %q", what, code, out)
		}
		if mustOutput(t, "backup", "list", place) != before {
			t.Errorf("%s: there is another backup", what)
		}
	}
	goesOn("the first", old)
	moved := filepath.Join(t.TempDir(), "moved")
	if err := os.CopyFS(moved, os.DirFS(old)); err != nil {
		t.Fatal(err)
	}
	goesOn("the copy", moved)
	refused("the old folder, whose crontab was forgotten", old)
	refused("a new machine, before the restore", emptyStore(t))
	goesOn("the copy again", moved)

	restored := filepath.Join(t.TempDir(), "restored")
	mustOutput(t, "backup", "restore", place, restored)
	goesOn("a restored store", restored)
	mustOutput(t, "backup", "prune", place, "--keep-last", "1")
	goesOn("it again, after prune", restored)
	refused("the one before it", moved)
	goesOn("the one before it, when told to", moved, "--new")
	refused("the restored store, then", restored)
}

// What root makes in another user's folder would keep his backups from being made.
func TestBackupRefusesRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can be refused")
	}
	dir, place := emptyStore(t), t.TempDir()
	own := func(uid int) {
		t.Helper()
		if err := os.Chown(filepath.Join(dir, "catalogue"), uid, uid); err != nil {
			t.Fatal(err)
		}
	}
	own(1)
	if err := backUp(t, place, dir); err == nil || !strings.Contains(err.Error(), "runuser -u ") {
		t.Errorf("create: %v", err)
	}
	if out, code := output(t, "backup", "log", place, "--data", dir, "--once"); code != 1 {
		t.Errorf("log: %d, %q", code, out)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*.lock")); err != nil || len(left) > 0 {
		t.Errorf("root has left %q, %v", left, err)
	}
	own(0)
	if err := backUp(t, place, dir); err != nil {
		t.Errorf("as the owner: %v", err)
	}
}

// A key that is in a backup, and was revoked since, works in no store that is restored from it, whichever command has
// told the place. The others do, and their file is its owner's alone.
func TestRevokedKeyStaysRevoked(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	dir := emptyStore(t)
	leaked := mustOutput(t, "key", "create", "leaked", "--scope", "tokens", "--data", dir)
	mustOutput(t, "key", "create", "good", "--scope", "users", "--data", dir)
	places := map[string]string{"log": t.TempDir(), "create": t.TempDir()}
	for _, place := range places {
		mustOutput(t, "backup", "create", place, "--data", dir, "--new")
	}
	mustOutput(t, "key", "revoke", strings.Split(leaked, "_")[1], "--data", dir)
	mustOutput(t, "backup", "log", places["log"], "--data", dir, "--once")
	mustOutput(t, "backup", "create", places["create"], "--data", dir)
	for sent, place := range places {
		list, err := os.ReadDir(filepath.Join(place, "backups"))
		if err != nil || len(list) == 0 {
			t.Fatal(list, err)
		}
		to := filepath.Join(t.TempDir(), "restored")
		mustOutput(t, "backup", "restore", place, to, "--backup", list[0].Name())
		if keys, err := auth.ListAPIKeys(to); err != nil || len(keys) != 1 || keys[0].Name != "good" || !keys[0].Allows(auth.ScopeUsers) {
			t.Errorf("after backup %s: %+v, %v", sent, keys, err)
		}
		if info, err := os.Stat(filepath.Join(to, auth.APIKeyFile)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("after backup %s: %+v, %v", sent, info, err)
		}
	}
}

// A folder that was there, and that others may look into, shows them nothing of what is restored.
func TestRestoredFilesAreTheOwners(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	dir, place, to := emptyStore(t), t.TempDir(), t.TempDir()
	for _, args := range [][]string{
		{"key", "create", "tool", "--scope", "users", "--data", dir},
		{"backup", "create", place, "--data", dir},
		{"backup", "restore", place, to},
	} {
		if out, code := output(t, args...); code != 0 {
			t.Fatalf("%q: %d, %q", args, code, out)
		}
	}
	if _, err := os.Stat(filepath.Join(to, "api-keys.json")); err != nil {
		t.Error(err)
	}
	all, err := os.ReadDir(to)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if info, err := f.Info(); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %v, %v", f.Name(), info.Mode(), err)
		}
	}
}

// Who was erased with his messages may have some in the archive. A restore to before that says which flag it wants, and
// with it goes on.
func TestRestoreAsksForTheArchive(t *testing.T) {
	dir, archive, place, to := filepath.Join(t.TempDir(), "data"), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "restored")
	store, err := object.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	var now atomic.Int64
	now.Store(time.Now().Add(-30 * 24 * time.Hour).UnixMicro())
	open := func() *chat.Service {
		t.Helper()
		s, err := chat.Open(vfs.Default, dir, chat.Options{Engine: engine.Options{
			Partitions: 8, HeadSize: 1 << 20, ScrubEvery: -1, Now: func() time.Time { return time.UnixMicro(now.Load()) },
			SealAfter: time.Hour, SealEvery: time.Hour, Archive: store, ArchiveAfter: time.Hour,
		}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := open()
	ann, err := s.Login(t.Context(), parley.DefaultTenant, "ann", chat.Device{})
	must(err)
	bob, err := s.Login(t.Context(), parley.DefaultTenant, "bob", chat.Device{})
	must(err)
	room, err := s.CreateDirect(t.Context(), bob.Identity, ann.User)
	must(err)
	for n := range 2 * segment.PageMessages {
		_, err := s.Send(t.Context(), bob.Identity, parley.Draft{Conversation: room, Stream: bob.Stream, Number: parley.Number(n + 1), Kind: parley.KindText, Body: []byte("long ago")})
		must(err)
	}
	for range 3 {
		must(s.Engine().Checkpoint(t.Context()))
		now.Add((24 * time.Hour).Microseconds())
		must(s.Engine().Settle(t.Context()))
	}
	if s.Engine().Stats().Archive.Segments == 0 {
		t.Fatal("nothing is in the archive")
	}
	must(s.Close())
	before := strings.Fields(mustOutput(t, "backup", "create", place, "--data", dir))[1]
	s = open()
	must(s.Erase(t.Context(), bob.Identity, true))
	must(s.Close())
	mustOutput(t, "backup", "create", place, "--data", dir)

	restore := func(flags ...string) error {
		cmd := backupRestoreCommand()
		cmd.SetArgs(append([]string{place, to, "--backup", before}, flags...))
		cmd.SetOut(io.Discard)
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		return cmd.ExecuteContext(t.Context())
	}
	if err := restore(); err == nil || !strings.Contains(err.Error(), "--archive") {
		t.Errorf("without the archive: %v", err)
	}
	must(restore("--archive", archive))
}
