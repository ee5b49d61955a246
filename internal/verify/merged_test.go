package verify_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

// newMerged is a folder in which heads have been merged, and others not.
func newMerged(t *testing.T) *sound {
	t.Helper()
	disk := vfs.NewCrashableMem()
	s, err := chat.Open(disk, dir, chat.Options{BodyMax: 1000, Engine: engine.Options{
		Partitions: 4, HeadSize: 64 << 10, Logger: slog.New(slog.DiscardHandler),
		SealEvery: 100 * 365 * 24 * time.Hour, // no period ends meanwhile: what is of two is not merged
	}})
	if err != nil {
		t.Fatal(err)
	}
	x := &sound{}
	x.work(t, s)
	for n := parley.Number(21); n <= 30; n++ {
		x.talk(t, s, n, n)
		if err := s.Engine().Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	x.disk = disk.CrashClone(vfs.CrashCloneCfg{})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return x
}

// A merged segment is judged like those that it was made of.
func TestMergedFolder(t *testing.T) {
	strict.Test(t)
	x := newMerged(t)
	merged := files(t, x.disk, "segments", "-000000000008.seg")
	r, err := verify.Folder(x.copy(), dir, nil)
	if err != nil || len(r.Flaws) > 0 || len(merged) != 1 || r.Segments < 2 || len(r.Model.Conversations[x.direct].Messages) != 60 {
		t.Fatalf("%v, %q, merged: %q", err, r.Flaws, merged)
	}
	for _, c := range []struct {
		what  string
		row   func(k *segment.Key, image []byte) []byte
		run   func(r *segment.Run)
		at    int
		named string
	}{
		{"a row says another sequence", func(_ *segment.Key, v []byte) []byte { v[0]--; return v }, nil, 0, "row has last"},
		{"a row says a head that comes later", func(_ *segment.Key, v []byte) []byte { v[8] = 9; return v }, nil, 0, "row points to segment 9 for its newest messages, but they are in segment " + segment.FileName(1, 8)},
		{"a run says a head that is itself", nil, func(r *segment.Run) { r.Previous = 9 }, 1, "previous segment 9"},
		{"a run says no head", nil, func(r *segment.Run) { r.Previous = 0 }, 1, "links to previous segment 0, expected segment " + segment.FileName(1, 8)},
	} {
		fs := x.copy()
		forge(t, fs, c.at, c.row, c.run)
		if got := judge(fs); !strings.Contains(got, c.named) {
			t.Errorf("%s: named %q, want %q", c.what, got, c.named)
		}
	}
	fs := x.copy() // a run may name any of the heads
	forge(t, fs, 1, nil, func(r *segment.Run) { r.Previous = 3 })
	if got := judge(fs); got != "" {
		t.Errorf("another head of the same segment: %q", got)
	}
}

// What a crash left is noted, and no flaw.
func TestLeftovers(t *testing.T) {
	x := newSound(t)
	fs := x.copy()
	paths := files(t, fs, "segments", "")
	for _, name := range []string{"000000000001.seg.aside", segment.FileName(1, 2), segment.FileName(7, 7), "notes.txt"} {
		f, err := fs.Create(fs.PathJoin(dir, "segments", name), vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if name == segment.FileName(1, 2) {
			_, err = f.Write(read(t, fs, paths[0]))
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
	}
	r, err := verify.Folder(fs, dir, nil)
	if err != nil || len(r.Flaws) > 0 || len(r.Notes) != 4 {
		t.Errorf("%v, flaws %q, notes %q", err, r.Flaws, r.Notes)
	}
}
