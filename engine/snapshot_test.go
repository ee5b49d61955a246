package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

// Snapshots are made while others write and segments are merged. Each outlives the store,
// has everything that was acknowledged before it was asked for, and goes on after power cuts.
func TestSnapshot(t *testing.T) {
	disk := vfs.NewCrashableMem()
	e := open(t, disk, testDir, Plain{}, Options{HeadRowsMax: 20})
	tr := newTraffic(8, 4, 300, 8)
	written := make(chan error, 1)
	go func() { written <- tr.run(e, 1, 400, nil) }()
	var told []int
	for n := 0; len(written) == 0 && n < testenv.Depth(10, 20, 200) || n < 3; n++ {
		told = append(told, tr.told())
		if _, err := e.Snapshot(t.Context(), fmt.Sprint("copy-", n)); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	if err := e.Settle(t.Context()); err != nil || e.Stats().Merges == 0 {
		t.Fatalf("%v, %d merges", err, e.Stats().Merges)
	}
	incarnation := e.Incarnation()
	closeEngine(t, e)
	if err := disk.RemoveAll(testDir); err != nil {
		t.Fatal(err)
	}
	disk = disk.CrashClone(vfs.CrashCloneCfg{})
	for n := len(told) - 1; n >= 0; n-- {
		tr.rewind(told[n])
		dir := fmt.Sprint("copy-", n)
		uncut := open(t, disk, dir, Plain{}, Options{})
		copied := disk.CrashClone(vfs.CrashCloneCfg{})
		closeEngine(t, uncut)
		e := open(t, copied, dir, Plain{}, Options{})
		if err := tr.check(t, e, false); err != nil {
			t.Errorf("snapshot %d of %d, %d told: %v", n, len(told), told[n], err)
		}
		if e.Incarnation() == incarnation {
			t.Error("the snapshot bears the incarnation of its store")
		}
		closeEngine(t, e)
	}
}

// A snapshot ends at a cut: what comes behind it is not there, and goes on from there.
func TestSnapshotEndsAtItsCut(t *testing.T) {
	disk := vfs.NewMem()
	e := open(t, disk, testDir, Plain{}, Options{})
	send(t, e, room(1), born(1, 1), 1, "before")
	s, err := e.Snapshot(t.Context(), "copy")
	if err != nil || s.Record == 0 || s.Newest.IsZero() || s.Incarnation != e.Incarnation() {
		t.Fatalf("%+v, %v", s, err)
	}
	send(t, e, room(1), born(1, 1), 2, "behind")
	if _, err := e.Snapshot(t.Context(), "copy"); err == nil {
		t.Error("a snapshot was made over another")
	}
	closeEngine(t, e)
	if _, err := e.Snapshot(t.Context(), "late"); !errors.Is(err, ErrClosed) {
		t.Errorf("of a closed engine: %v", err)
	}
	c := open(t, disk, "copy", Plain{}, Options{})
	defer closeEngine(t, c)
	if all, err := readAll(t, c, room(1), 1); err != nil || len(all) != 1 {
		t.Errorf("%d messages, %v, want the one before", len(all), err)
	}
	send(t, c, room(1), born(1, 1), 2, "another")
}

func TestOpenRefusesHalfARestore(t *testing.T) {
	disk := vfs.NewMem()
	closeEngine(t, open(t, disk, testDir, Plain{}, Options{}))
	f, err := disk.Create(disk.PathJoin(testDir, RestoringFile), vfs.WriteCategoryUnspecified)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(disk, testDir, Plain{}, testOptions(Options{})); !errors.Is(err, ErrRestoring) {
		t.Errorf("it was opened: %v", err)
	}
	if err := disk.Remove(disk.PathJoin(testDir, RestoringFile)); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, open(t, disk, testDir, Plain{}, Options{})) // and it is not locked
}

// Old messages lie in folders of their own, and come too.
func TestSnapshotHasPages(t *testing.T) {
	disk, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 9))
	clock := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	opts := Options{SealAfter: 30 * 24 * time.Hour, Now: func() time.Time { clock = clock.Add(time.Millisecond); return clock }}
	e := byHand(t, disk, 1, opts)
	last := parley.Number(0)
	for range 80 {
		for range 20 {
			last++
			send(t, e, room(0), born(1, 1), last, fmt.Sprint("0/", last))
		}
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock = clock.Add(24 * time.Hour)
	}
	if _, err := e.Snapshot(t.Context(), "copy"); err != nil || e.Stats().Pages == 0 {
		t.Fatalf("%v, %d segments of pages", err, e.Stats().Pages)
	}
	closeEngine(t, e)
	c := open(t, disk, "copy", Plain{}, Options{})
	defer closeEngine(t, c)
	if c.Stats().Pages != e.Stats().Pages {
		t.Errorf("%d segments of pages, want %d", c.Stats().Pages, e.Stats().Pages)
	}
	checkRoom(t, c, rng, 0, parley.Seq(last))
}
