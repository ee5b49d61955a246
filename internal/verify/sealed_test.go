package verify_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// newSealed is a folder with two segments of pages. All messages of the group are there, and
// the newest two of the direct conversation behind them: in the rest, and in a segment that
// is not sealed. With an archive the pages are there.
func newSealed(t *testing.T, archive object.Store) *sound {
	t.Helper()
	disk := vfs.NewCrashableMem()
	var days atomic.Int64
	s, err := chat.Open(disk, dir, chat.Options{BodyMax: 1000, Engine: engine.Options{
		Partitions: 4, HeadSize: 64 << 10, Logger: slog.New(slog.DiscardHandler),
		SealAfter: time.Hour, SealEvery: time.Hour, Archive: archive, ArchiveAfter: time.Hour,
		Now: func() time.Time { return time.Now().Add(time.Duration(days.Load()) * 24 * time.Hour) },
	}})
	if err != nil {
		t.Fatal(err)
	}
	x := &sound{}
	seal := func() {
		if err := s.Engine().Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		days.Add(1)
		if err := s.Engine().Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	say := func(n parley.Number) {
		insist(t, func() error {
			_, err := s.Send(t.Context(), x.users[0].Identity, parley.Draft{Conversation: x.direct, Stream: x.users[0].Stream, Number: n, Kind: parley.KindText})
			return err
		})
	}
	x.work(t, s)
	x.talk(t, s, 21, 30)
	seal()
	x.talk(t, s, 31, 33)
	seal()
	x.talk(t, s, 34, 60)
	seal()
	say(61)
	seal()
	say(62)
	if err := s.Engine().Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{"segments", "rest", "pages"} { // so that what was removed is
		d, err := disk.OpenDir(disk.PathJoin(dir, folder))
		if err == nil {
			err = errors.Join(d.Sync(), d.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	x.disk = disk.CrashClone(vfs.CrashCloneCfg{})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return x
}

// Damage to what is sealed is named like that to all else.
func TestSealedFolder(t *testing.T) {
	strict.Test(t)
	x := newSealed(t, nil)
	r, err := verify.Folder(x.copy(), dir, nil)
	if err != nil || len(r.Flaws) > 0 || r.Segments != 4 || len(r.Model.Conversations[x.direct].Messages) != 122 {
		t.Fatalf("%v, %q, %d segments", err, r.Flaws, r.Segments)
	}
	group := func(change func(v []byte) []byte) func(k *segment.Key, v []byte) []byte {
		return func(k *segment.Key, v []byte) []byte {
			if k.Conversation == x.group {
				return change(v)
			}
			return v
		}
	}
	gone := func([]byte) []byte { return nil }
	of := func(folder string, n int, row func(k *segment.Key, v []byte) []byte, run func(r *segment.Run)) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) { forgeIn(t, fs, folder, n, row, run) }
	}
	newest := func(folder string, change func([]byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) {
			all := files(t, fs, folder, ".seg")
			file(t, fs, all[len(all)-1], change)
		}
	}
	line := func(prefix string, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) {
			edit(t, fs, prefix, func(_, v []byte) ([]byte, bool) { return change(v), true })
		}
	}
	flip := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
	for _, c := range []struct {
		what   string
		damage func(*testing.T, vfs.FS)
		named  string
	}{
		{"a segment of pages is gone", newest("pages", gone), "segment pages/"},
		{"a bit of it is flipped", newest("pages", flip), "segment pages/"},
		{"the rest is gone", newest("rest", gone), "segment rest/"},
		{"a bit of it is flipped", newest("rest", flip), "segment rest/"},

		{"a segment of pages is not named", line("p", gone), "without a creation event"},
		{"a segment of pages has rows", line("p", func(v []byte) []byte { v[17]++; return v }), "(1 rows, sealed up to"},
		{"a segment of pages is named twice", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				_ = db.Set(append([]byte("p"), segmentKey(1, 1)[1:]...), make([]byte, 29), pebble.Sync)
			})
		}, "rows, sealed up to head 1"},
		{"the rest is not named", line("s", gone), "expected head 1"},
		{"the rest is of another time", line("s", func(v []byte) []byte { v[28] = 1; return v }), "older than the previous segment"},
		{"the rest is named as another", line("s", func(v []byte) []byte { v[0] = 1; return v }), "should be the remainder"},

		{"the only row of a conversation is gone", of("rest", 0, group(gone), nil), "has its messages but not its row"},
		{"a row names a head of other pages", of("rest", 0, group(func(v []byte) []byte { v[8] = 1; return v }), nil), "for its newest messages, but they are in segment pages/"},
		{"a run of pages names none before it", of("pages", 1, nil, func(r *segment.Run) { r.Previous = 0 }), "links to previous segment 0, expected segment pages/"},
		{"a run of the rest names a head of other pages", of("rest", 0, nil, func(r *segment.Run) { r.Previous = min(r.Previous, 1) }), "links to previous segment 1, expected segment pages/"},
		{"a run behind the rest names a head of pages", of("segments", 0, nil, func(r *segment.Run) { r.Previous = 0 }), "links to previous segment 0, expected segment rest/"},
	} {
		fs := x.copy()
		c.damage(t, fs)
		if got := judge(fs); !strings.Contains(got, c.named) {
			t.Errorf("%s: named %q, want %q", c.what, got, c.named)
		}
	}
}

// A copy may be without the folders in which nothing was.
func TestEmptyFoldersAreNotMissed(t *testing.T) {
	fs := newSound(t).copy()
	for _, folder := range []string{"rest", "pages"} {
		if err := fs.Remove(fs.PathJoin(dir, folder)); err != nil {
			t.Fatal(err)
		}
	}
	if got := judge(fs); got != "" {
		t.Error(got)
	}
}

// archived reads a segment in a store of objects.
type archived struct {
	store object.Store
	name  string
}

func (a archived) ReadAt(ctx context.Context, b []byte, off int64) error {
	return object.ReadAt(ctx, a.store, a.name, b, off)
}

// What is in an archive is read there, and damage to it, and to what stands here for it, is named.
func TestArchivedFolder(t *testing.T) {
	strict.Test(t)
	store := object.NewMemory(time.Now)
	x := newSealed(t, store)
	source := func(name string) segment.Source { return archived{store, name} }
	check := func(fs vfs.FS, from func(string) segment.Source) *verify.Report {
		t.Helper()
		r, err := verify.Folder(fs, dir, from)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := check(x.copy(), source); len(r.Flaws) > 0 || len(r.Model.Conversations[x.direct].Messages) != 122 {
		t.Fatalf("%q", r.Flaws)
	}
	directories := files(t, x.copy(), "pages", ".dir")
	if len(directories) < 2 {
		t.Fatalf("away: %q", directories)
	}
	if r := check(x.copy(), nil); len(r.Flaws) == 0 || r.Away == 0 || !strings.Contains(r.Flaws[0], "no archive is configured") {
		t.Errorf("without the archive: %q", r.Flaws)
	}
	for _, change := range []func(b []byte) []byte{
		func(b []byte) []byte { b[100] ^= 1; return b }, func([]byte) []byte { return nil },
	} {
		disk := x.copy()
		file(t, disk, directories[0], change)
		if r := check(disk, source); len(r.Flaws) == 0 || !strings.Contains(r.Flaws[0], "segment pages/") {
			t.Errorf("a directory that is changed: %q", r.Flaws)
		}
	}
	for info, err := range store.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, info.Size)
		if err := object.ReadAt(t.Context(), store, info.Name, b, 0); err != nil {
			t.Fatal(err)
		}
		b[len(b)/2] ^= 1
		if _, err := store.Put(t.Context(), info.Name, bytes.NewReader(b), info.Size, object.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if r := check(x.copy(), source); len(r.Flaws) == 0 || !strings.Contains(r.Flaws[0], "segment pages/") {
			t.Errorf("a bit of %s is flipped: %q", info.Name, r.Flaws)
		}
		break
	}
}
