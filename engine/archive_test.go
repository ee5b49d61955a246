package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// TestArchive lets half a year pass, with an archive for what is older than 90 days. Everything reads
// as before: behind a restart, in a snapshot of the store, and while the archive is away, as far as it is here.
func TestArchive(t *testing.T) {
	testenv.SkipSlow(t)
	fs, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 10))
	clock := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var lost atomic.Bool
	store := &object.Faulty{Store: object.NewMemory(time.Now), Fault: func(string, string) object.Fault {
		if lost.Load() {
			return object.Refused
		}
		return object.None
	}}
	opts := Options{
		SealAfter: 30 * day, Archive: store, ArchiveAfter: 90 * day,
		Now: func() time.Time { clock = clock.Add(time.Millisecond); return clock },
	}
	e := byHand(t, fs, 1, opts)
	const rooms = 12
	var last [rooms]parley.Number
	for range 180 {
		for n := range rooms {
			for range rng.IntN(4*n + 1) {
				last[n]++
				send(t, e, room(n), born(1, 1), last[n], fmt.Sprint(n, "/", last[n]))
			}
		}
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock = clock.Add(day)
	}
	check := func(e *Engine) {
		t.Helper()
		for n := 1; n < rooms; n++ {
			checkRoom(t, e, rng, n, parley.Seq(last[n]))
		}
		if s := e.Stats(); s.Archive.Segments < 10 || s.Archive.Messages < s.PageMessages || s.Pages == 0 || s.Damaged > 0 || s.Archive.ReadsFailed > 0 {
			t.Errorf("%d segments here, %d damaged, and away: %+v", s.Pages, s.Damaged, s.Archive)
		}
	}
	check(e)
	copied := fs.PathJoin(testDir, "copy")
	if _, err := e.Snapshot(t.Context(), copied); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, e)

	opts.BlockCache = 1 // nothing is kept
	e = byHand(t, fs, 2, opts)
	check(e)
	lost.Store(true)
	busiest, newest := room(rooms-1), parley.Seq(last[rooms-1])
	if _, err := readAll(t, e, busiest, 1); !errors.Is(err, parley.Unavailable) {
		t.Errorf("the archive is away: %v", err)
	}
	if got, err := readAll(t, e, busiest, newest-100); err != nil || len(got) != 101 {
		t.Errorf("what is here: %d messages, %v", len(got), err)
	}
	lost.Store(false)
	closeEngine(t, e)

	opts.Restored = true
	e = open(t, fs, copied, Plain{}, Options{Manual: true, Archive: store, Now: opts.Now, Restored: true})
	check(e)
	closeEngine(t, e)

	if _, err := Open(fs, testDir, Plain{}, Options{Manual: true}); !errors.Is(err, ErrNoArchive) {
		t.Errorf("opened without the archive: %v", err)
	}
}

// sealedStore has three days in pages of their own, of which the archive may have two.
func sealedStore(t *testing.T, fs vfs.FS, clock *time.Time) {
	t.Helper()
	e := sealedEach(t, fs, clock)
	for d := range 3 {
		for n := range 2 * segment.PageMessages {
			send(t, e, room(1), born(1, 1), parley.Number(d*2*segment.PageMessages+n+1), "body")
		}
		settleNextDay(t, e, clock)
	}
	closeEngine(t, e)
}

func archivedAfter(store object.Store, clock *time.Time) Options {
	return Options{SealAfter: 1, SealEvery: day, Archive: store, ArchiveAfter: 36 * time.Hour, Now: func() time.Time { return *clock }}
}

// TestArchiveWithoutProof has the archive fail in every way: nothing that was not read back whole
// leaves the disk.
func TestArchiveWithoutProof(t *testing.T) {
	for _, c := range []struct {
		call  string
		fault object.Fault
	}{
		{"put", object.Refused}, {"put", object.Unanswered}, {"get", object.Refused}, {"get", object.Missing},
		{"get", object.Truncated}, {"get", object.Spoiled},
	} {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		times := 1
		store := &object.Faulty{Store: object.NewMemory(time.Now), Fault: func(call, _ string) object.Fault {
			if call != c.call || times == 0 {
				return object.None
			}
			times--
			return c.fault
		}}
		e := byHand(t, fs, 2, archivedAfter(store, &clock))
		if err := e.Settle(t.Context()); err == nil || errors.Is(err, ErrFailed) {
			t.Errorf("%s that ends with %d: %v", c.call, c.fault, err)
		}
		if s := e.Stats(); s.Archive.Segments > 0 || s.Archive.SendsFailed != 1 || s.Pages != 3 {
			t.Errorf("%s that ends with %d: %d segments here, and %+v", c.call, c.fault, s.Pages, s.Archive)
		}
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 || e.Stats().Pages != 1 {
			t.Errorf("again: %v, %d segments here, and %+v", err, e.Stats().Pages, e.Stats().Archive)
		}
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
			t.Errorf("%d messages, %v", len(all), err)
		}
		closeEngine(t, e)
	}
}

// What was sent may stay here, too: then nobody asks the archive for it, unless the copy is damaged.
func TestArchiveLocal(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	opts.ArchiveLocal, opts.BlockCache = 1<<30, 1
	e := byHand(t, fs, 2, opts)
	settled := func(segments, copies int) (local int64) {
		t.Helper()
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		files, err := fs.List(fs.PathJoin(testDir, pagesDir))
		if err != nil {
			t.Fatal(err)
		}
		files = slices.DeleteFunc(files, func(name string) bool { return !strings.HasSuffix(name, ".seg") })
		s := e.Stats()
		if s.Archive.Segments != segments || len(files) != s.Pages+copies || (s.Archive.Local > 0) != (copies > 0) {
			t.Errorf("%v are here, want %d copies; %+v", files, copies, s.Archive)
		}
		return s.Archive.Local
	}
	whole := func(reads uint64) {
		t.Helper()
		before := e.Stats().Archive.Reads
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages || e.Stats().Archive.Reads != before+reads {
			t.Errorf("%d messages, %v, with %d reads from the archive", len(all), err, e.Stats().Archive.Reads-before)
		}
	}
	both := settled(2, 2)
	whole(0)
	closeEngine(t, e)

	e = byHand(t, fs, 3, opts)
	settled(2, 2)
	flip(t, fs, e.segments.current.Load().pages[0].files[1], 4096+40) // in the first block
	whole(1)
	one := settled(2, 1)
	whole(1)
	closeEngine(t, e)

	if opts.ArchiveLocal = one - 1; one >= both {
		t.Fatalf("%d bytes of one, and %d of two", one, both)
	}
	e = byHand(t, fs, 4, opts)
	settled(2, 0)
	whole(2)
	closeEngine(t, e)

	opts.ArchiveLocal = both
	clock = clock.Add(day)
	e = byHand(t, fs, 5, opts)
	defer func() { closeEngine(t, e) }()
	settled(3, 1)
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 3 * e.opts.ReserveBytes / 2, TotalBytes: 1 << 40})
	settled(3, 0)
	whole(3)
}

// Copies go where files would be refused, and where a seal finds no room, though there is enough for what is sent.
func TestCopiesMakeRoom(t *testing.T) {
	const reserve = 4096
	for _, c := range []struct{ free, available uint64 }{{1 << 30, 1 << 29}, {0, 2*reserve + 1}} {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		opts := archivedAfter(object.NewMemory(time.Now), &clock)
		opts.ArchiveLocal, opts.ArchiveLocalFree, opts.ReserveBytes = 1<<30, c.free, reserve
		e := byHand(t, fs, 2, opts)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Local == 0 {
			t.Fatalf("%v, %+v", err, e.Stats().Archive)
		}
		send(t, e, room(2), born(1, 1), 1, "of the next day")
		fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: c.available, TotalBytes: 1 << 40})
		settleNextDay(t, e, &clock)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Local > 0 { // of what was sent last, too
			t.Errorf("%d bytes are free: %v, %+v", c.available, err, e.Stats().Archive)
		}
		closeEngine(t, e)
	}
}

// No more of them go than make the room that is missing, however long somebody keeps the file of the first.
func TestCopiesGoOneByOne(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	opts.ArchiveLocal, opts.ReserveBytes = 1<<30, 4096
	e := byHand(t, fs, 2, opts)
	defer closeEngine(t, e)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := e.Stats().Archive
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 2*4096 - 1, TotalBytes: 1 << 40})
	drop := func() int64 {
		t.Helper()
		if err := e.archive.dropCopies(); err != nil {
			t.Fatal(err)
		}
		return e.Stats().Archive.Local
	}
	set := e.segments.acquire()
	one := drop()
	if again := drop(); before.Segments != 2 || one == 0 || one >= before.Local || again != one {
		t.Errorf("copies of %d bytes, then of %d, and a second later of %d", before.Local, one, again)
	}
	e.segments.release(set)
	if left := drop(); left != 0 { // the file is gone, and there is no more room than before
		t.Errorf("copies of %d bytes are left", left)
	}
}

// They go also while another segment is being sent, which may take hours.
func TestCopiesMakeRoomBesideASend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		store := &hanging{Store: object.NewMemory(time.Now), asked: make(chan struct{})}
		opts := archivedAfter(store.Store, &clock)
		opts.ArchiveLocal = 1 << 30
		e := byHand(t, fs, 2, opts)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
			t.Fatalf("%v, %+v", err, e.Stats().Archive)
		}
		closeEngine(t, e)
		clock = clock.Add(day) // the third is due
		opts.Archive = store
		e = open(t, fs, testDir, Plain{}, opts)
		defer closeEngine(t, e)
		<-store.asked
		before := e.Stats().Archive.Local
		fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 3 * e.opts.ReserveBytes / 2, TotalBytes: 1 << 40})
		time.Sleep(2 * time.Second)
		if s := e.Stats().Archive; before == 0 || s.Local > 0 || s.Segments != 2 {
			t.Errorf("copies of %d bytes, and then %+v", before, s)
		}
		if !e.segments.current.Load().pages[0].mended.Load() {
			t.Error("the directory is to be read again")
		}
	})
}

// On a full disk the archive writes nothing to the catalogue, where a write that fails ends the process.
func TestArchiveWaitsForRoom(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	store := object.NewMemory(time.Now)
	e := byHand(t, fs, 2, archivedAfter(store, &clock))
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 20, TotalBytes: 1 << 30})
	err := e.Settle(t.Context())
	if left, failed := e.Leaving(); !errors.Is(err, syscall.ENOSPC) || failed != nil || len(left)+len(objectsIn(t, store)) > 0 {
		t.Errorf("%v, noted are %v, %v", err, left, failed)
	}
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 30, TotalBytes: 1 << 30})
	if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
		t.Errorf("%v, %+v", err, e.Stats().Archive)
	}
	closeEngine(t, e)
	if _, err := e.Leaving(); !errors.Is(err, ErrClosed) {
		t.Errorf("asked when the store is closed: %v", err)
	}
}

// What was erased a moment ago is not sent to the archive any more, where it would stay for a month.
func TestArchiveGetsNothingErased(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	store := object.NewMemory(time.Now)
	opts := archivedAfter(store, &clock)
	opts.Manual, opts.MergeRaw, opts.Random = true, true, rand.NewChaCha8([32]byte{1})
	e := open(t, fs, testDir, erasing{}, opts)
	for n := range 2 * segment.PageMessages {
		send(t, e, room(1), born(1, 1), parley.Number(n+1), secret)
	}
	settleNextDay(t, e, &clock)
	erase(t, e, room(1), 1, 2*segment.PageMessages)
	settleNextDay(t, e, &clock)
	if s := e.Stats().Archive; s.Segments != 1 || len(objectsWith(t, store, secret)) > 0 {
		t.Errorf("%v have what was erased, of %+v", objectsWith(t, store, secret), s)
	}
	if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 2*segment.PageMessages || !all[0].Erased {
		t.Errorf("%d messages, %v", len(all), err)
	}
	closeEngine(t, e)
}

// What a store has sent after the backup from which this one was restored is in no catalogue. It leaves the
// archive only if no other store may read it, and what is no segment stays.
func TestArchiveAlone(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	store := object.NewMemory(time.Now)
	const left = archivePages + "0000000000000001/000000000001.seg"
	for _, name := range []string{left, archivePages + "readme"} {
		if _, err := store.Put(t.Context(), name, strings.NewReader(secret), int64(len(secret)), object.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for seed, alone := range []bool{false, true} {
		opts := archivedAfter(store, &clock)
		opts.ArchiveAlone, opts.ArchiveKeep = alone, 10*day
		e := byHand(t, fs, byte(seed+2), opts)
		for range 2 {
			if err := e.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, ok := objectsIn(t, store)[left]; !ok {
				t.Error("it has left before its time")
			}
			clock = clock.Add(9 * day)
		}
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n, want := len(objectsWith(t, store, secret)), map[bool]int{false: 2, true: 1}[alone]; n != want {
			t.Errorf("alone: %v, %d objects are left, want %d", alone, n, want)
		}
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
			t.Errorf("%d messages, %v", len(all), err)
		}
		closeEngine(t, e)
	}
}

// A damaged segment, which nobody has met yet, is not sent again and again, and others leave in its place.
func TestArchivePassesDamage(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	e := byHand(t, fs, 2, archivedAfter(object.NewMemory(time.Now), &clock))
	first := e.segments.current.Load().pages[0]
	flip(t, fs, first.files[0], 4096+40) // of the first block
	if err := e.Settle(t.Context()); err != nil {
		t.Error(err)
	}
	if s := e.Stats(); s.Archive.Segments != 1 || s.Pages != 2 || s.Damaged != 1 || !first.damaged.Load() {
		t.Errorf("%d segments here, %d damaged, and %+v", s.Pages, s.Damaged, s.Archive)
	}
	closeEngine(t, e)
}

// A directory that is lost is made anew from the archive, and nobody misses a message.
func TestArchiveBringsDirectories(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	e := byHand(t, fs, 2, opts)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	lost, damaged := e.segments.current.Load().pages[0].files[0], e.segments.current.Load().pages[1].files[0]
	closeEngine(t, e)
	info, err := fs.Stat(damaged)
	if err != nil {
		t.Fatal(err)
	}
	flip(t, fs, damaged, info.Size()-10)
	if err := fs.Remove(lost); err != nil {
		t.Fatal(err)
	}
	e = byHand(t, fs, 3, opts)
	defer closeEngine(t, e)
	if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages || e.Stats().Archive.Segments != 2 {
		t.Errorf("%d messages, %v", len(all), err)
	}
}

// One that is damaged where nothing is read at a start is made anew as well: when somebody has met that, and after a
// start.
func TestArchiveMendsDirectories(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	e := byHand(t, fs, 2, opts)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	damaged := e.segments.current.Load().pages[0].files[0]
	for seed := range byte(2) {
		flip(t, fs, damaged, 100)
		if seed > 0 {
			closeEngine(t, e)
			e = byHand(t, fs, 2+seed, opts)
		} else if _, err := readAll(t, e, room(1), 1); !errors.Is(err, segment.ErrCorrupt) {
			t.Errorf("read with a damaged directory: %v", err)
		}
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages || e.Stats().Archive.Segments != 2 {
			t.Errorf("%d messages, %v", len(all), err)
		}
	}
	closeEngine(t, e)
}

// A log renewal that comes just then deletes no directory that is being made anew, and minds no file that has gone.
func TestArchiveMendsBesideRenewal(t *testing.T) {
	mem, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, mem, &clock)
	var e *Engine
	renewals, gone := 0, 0
	fs := hooked(mem, func(op errorfs.Op) error {
		switch {
		case op.Kind == errorfs.OpRename && strings.HasSuffix(op.Path, directorySuffix+asideSuffix):
			renewals++
			return e.removeAside()
		case op.Kind == errorfs.OpRemove && strings.HasSuffix(op.Path, ".seg"+asideSuffix):
			gone++
			return os.ErrNotExist
		}
		return nil
	})
	e = byHand(t, fs, 2, archivedAfter(object.NewMemory(time.Now), &clock))
	defer closeEngine(t, e)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	damaged := e.segments.current.Load().pages[0].files[0]
	if err := vfs.Copy(mem, damaged, mem.PathJoin(testDir, pagesDir, segment.FileName(99, 99)+asideSuffix)); err != nil {
		t.Fatal(err)
	}
	flip(t, mem, damaged, 100)
	if _, err := readAll(t, e, room(1), 1); !errors.Is(err, segment.ErrCorrupt) {
		t.Errorf("read with a damaged directory: %v", err)
	}
	if err := e.Settle(t.Context()); err != nil || renewals != 1 || gone != 1 {
		t.Errorf("%v, beside %d renewals, with %d files gone", err, renewals, gone)
	}
	if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
		t.Errorf("%d messages, %v", len(all), err)
	}
}

// Directories are read behind a start as slowly as anything for the archive, and Close does not wait for it.
func TestArchiveReadsDirectoriesSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		opts := archivedAfter(object.NewMemory(time.Now), &clock)
		e := byHand(t, fs, 2, opts)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
			t.Fatalf("%v, %+v", err, e.Stats().Archive)
		}
		closeEngine(t, e)
		opts.ArchiveRate = 4 // bytes a second: each takes a quarter of an hour
		e = open(t, fs, testDir, Plain{}, opts)
		time.Sleep(time.Minute)
		first, second := e.segments.current.Load().pages[0], e.segments.current.Load().pages[1]
		if !first.mended.Load() || second.mended.Load() {
			t.Errorf("begun after a minute: %v, %v", first.mended.Load(), second.mended.Load())
		}
		began := time.Now()
		closeEngine(t, e)
		if took := time.Since(began); took > time.Second {
			t.Errorf("Close took %v", took)
		}
	})
}

// TestArchivePowerCut cuts the power at each operation of the disk while pages leave. What is left has
// all messages, and goes on.
func TestArchivePowerCut(t *testing.T) {
	testenv.SkipSlow(t)
	strict.Test(t)
	clock := time.Unix(1_800_000_000, 0)
	whole := vfs.NewCrashableMem()
	sealedStore(t, whole, &clock)
	keep := vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(1, 11))}
	cuts := 0
	for at := 1; ; at++ {
		store := object.NewMemory(time.Now)
		disk := whole.CrashClone(vfs.CrashCloneCfg{})
		var left atomic.Pointer[vfs.MemFS]
		var counts atomic.Bool
		var ops atomic.Int64
		e := byHand(t, hooked(disk, func(errorfs.Op) error {
			if counts.Load() && ops.Add(1) == int64(at) {
				left.Store(disk.CrashClone(keep))
			}
			return nil
		}), 2, archivedAfter(store, &clock))
		counts.Store(true)
		if err := e.archive.settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		counts.Store(false)
		closeEngine(t, e)
		if left.Load() == nil {
			break
		}
		cuts++
		e = byHand(t, left.Load(), 3, archivedAfter(store, &clock))
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
			t.Fatalf("cut at operation %d: %d messages, %v", at, len(all), err)
		}
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
			t.Fatalf("cut at operation %d: %v, %+v", at, err, e.Stats().Archive)
		}
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
			t.Fatalf("cut at operation %d, and sent: %d messages, %v", at, len(all), err)
		}
		closeEngine(t, e)
	}
	if cuts < 10 {
		t.Errorf("only %d operations", cuts)
	}
}

// TestArchiveLeavesNoFile looks for what is left here of what is away.
func TestArchiveLeavesNoFile(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	e := byHand(t, fs, 2, archivedAfter(object.NewMemory(time.Now), &clock))
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, e)
	names, err := fs.List(fs.PathJoin(testDir, pagesDir))
	if err != nil {
		t.Fatal(err)
	}
	whole := slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, directorySuffix) })
	if len(whole) != 1 {
		t.Errorf("of three segments, two of which are away, these are here: %q", whole)
	}
}

// TestArchiveStalls has the archive hang. Who reads from it is told in time, or goes when he likes; others
// wait for nothing, and neither does Close.
func TestArchiveStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		hangs := false
		store := &object.Faulty{Store: object.NewMemory(time.Now), StallTime: time.Hour, Fault: func(string, string) object.Fault {
			if hangs {
				return object.Stalled
			}
			return object.None
		}}
		opts := archivedAfter(store, &clock)
		opts.BlockCache = 1
		e := open(t, fs, testDir, Plain{}, opts)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments == 0 {
			t.Fatalf("%v, %+v", err, e.Stats().Archive)
		}
		hangs = true
		read := func(ctx context.Context) (time.Duration, error) {
			began := time.Now()
			for _, err := range e.Read(ctx, e.Partition(0, room(1)), room(1), parley.SeqRange{From: 1, To: 1}) {
				return time.Since(began), err
			}
			return time.Since(began), nil
		}
		if took, err := read(t.Context()); !errors.Is(err, parley.Unavailable) || took != archiveReadTime {
			t.Errorf("told after %v: %v", took, err)
		}
		ctx, leave := context.WithTimeout(t.Context(), time.Second)
		defer leave()
		if took, err := read(ctx); err == nil || took != time.Second {
			t.Errorf("gone after %v: %v", took, err)
		}
		ended := make(chan error)
		go func() { _, err := read(t.Context()); ended <- err }()
		time.Sleep(time.Second)
		began := time.Now()
		send(t, e, room(1), born(2, 2), 1, "hot")
		closeEngine(t, e)
		if took := time.Since(began); took > time.Second {
			t.Errorf("a message and Close took %v", took)
		}
		if err := <-ended; !errors.Is(err, ErrClosed) {
			t.Errorf("who read when the store was closed: %v", err)
		}
	})
}

// distant is a store that answers late.
type distant struct{ object.Store }

func (d distant) Get(ctx context.Context, name string, off, n int64) (io.ReadCloser, error) {
	time.Sleep(50 * time.Millisecond)
	return d.Store.Get(ctx, name, off, n)
}

// Who scrolls back through the archive waits for the first page, and not again at each segment.
func TestArchiveReadsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		e := sealedEach(t, fs, &clock)
		const days, each = 12, 2 * segment.PageMessages
		for d := range days {
			for n := range each {
				send(t, e, room(1), born(1, 1), parley.Number(d*each+n+1), "body")
			}
			settleNextDay(t, e, &clock)
		}
		closeEngine(t, e)
		e = open(t, fs, testDir, Plain{}, archivedAfter(distant{object.NewMemory(time.Now)}, &clock))
		defer closeEngine(t, e)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != days-1 {
			t.Fatalf("%v, %+v", err, e.Stats().Archive)
		}
		waited, asked := 0, e.Stats().Archive.Reads
		for to := parley.Seq((days - 1) * each); to > 0; to -= 20 {
			began := time.Now()
			for _, err := range e.Read(t.Context(), e.Partition(0, room(1)), room(1), parley.SeqRange{From: to - 19, To: to}) {
				if err != nil {
					t.Fatal(err)
				}
			}
			if time.Since(began) > 0 {
				waited++
			}
			time.Sleep(100 * time.Millisecond) // he reads
		}
		if asked := e.Stats().Archive.Reads - asked; waited != 1 || asked != days-1 {
			t.Errorf("waited for %d pages, with %d reads from the archive", waited, asked)
		}
	})
}

// hanging is a store that takes nothing, and says so when nobody wants to know any more.
type hanging struct {
	object.Store
	asked chan struct{}
	once  sync.Once
}

func (h *hanging) Put(ctx context.Context, _ string, _ io.ReaderAt, _ int64, _ object.PutOptions) (object.Info, error) {
	h.once.Do(func() { close(h.asked) })
	<-ctx.Done()
	return object.Info{}, ctx.Err()
}

// Who settles while the store is closed, and waits for the archive, does nothing more behind that.
func TestSettleBesideClose(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	store := &hanging{Store: object.NewMemory(time.Now), asked: make(chan struct{})}
	opts, at := archivedAfter(store, &clock), clock
	opts.Now = func() time.Time {
		if isClosed(store.asked) {
			time.Sleep(30 * time.Millisecond) // Close is quicker
		}
		return at
	}
	e := open(t, fs, testDir, Plain{}, opts)
	<-store.asked
	settled := make(chan error)
	go func() { settled <- e.Settle(t.Context()) }()
	time.Sleep(200 * time.Millisecond)
	closeEngine(t, e)
	if err := <-settled; err == nil {
		t.Error("all is settled")
	}
}

// What is damaged of a directory is found before the segment leaves it alone here.
func TestArchiveWithDamagedDirectory(t *testing.T) {
	for _, at := range []int64{20, 4096 + 30} { // of a leaf, and of what is read at a start
		fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, fs, &clock)
		opts := archivedAfter(object.NewMemory(time.Now), &clock)
		e := byHand(t, fs, 2, opts)
		flip(t, fs, e.segments.current.Load().pages[0].files[1], at)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
			t.Errorf("damage at %d: %v, %d segments are in the archive", at, err, e.Stats().Archive.Segments)
		}
		closeEngine(t, e)
		e = byHand(t, fs, 3, opts)
		if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
			t.Errorf("damage at %d: %d messages, %v", at, len(all), err)
		}
		closeEngine(t, e)
	}
}

// Pages of which something is erased again and again are sent all the same.
func TestArchiveWhileErasing(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	opts.Manual = true
	e := open(t, fs, testDir, erasing{}, opts)
	defer closeEngine(t, e)
	for s := range parley.Seq(10) {
		erase(t, e, room(1), s+1, s+1)
		if err := e.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := e.archive.step(); err != nil {
			t.Fatal(err)
		}
	}
	if s := e.Stats(); s.Archive.Segments != 2 {
		t.Errorf("%d segments are in the archive", s.Archive.Segments)
	}
}

// Where there is no room to write pages anew they are sent as they are: that makes some.
func TestArchiveMakesRoom(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	opts := archivedAfter(object.NewMemory(time.Now), &clock)
	opts.Manual, opts.ReserveBytes = true, 1<<20
	e := open(t, fs, testDir, erasing{}, opts)
	defer closeEngine(t, e)
	erase(t, e, room(1), 1, 1)
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: opts.ReserveBytes, TotalBytes: 1 << 30})
	if err := e.Settle(t.Context()); err != nil || e.Stats().Archive.Segments != 2 {
		t.Errorf("%v, %d segments are in the archive", err, e.Stats().Archive.Segments)
	}
}
