package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// secret stands in what is erased, and nowhere else.
const secret = "nobody is to read this"

// filesWith are the files below a folder that have some bytes.
func filesWith(t testing.TB, fs vfs.FS, dir, part string) (found []string) {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		if info, err := fs.Stat(path); err != nil {
			t.Fatal(err)
		} else if info.IsDir() {
			found = append(found, filesWith(t, fs, path, part)...)
			continue
		}
		f, err := fs.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(f)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(b, []byte(part)) {
			found = append(found, path)
		}
	}
	return found
}

// eraseTest is a store by hand, raw so that what is erased can be searched for, and what is
// due in its conversations.
type eraseTest struct {
	*testing.T
	fs     *vfs.MemFS
	store  object.Store // for pages of 30 days, if there is one
	e      *Engine
	clock  time.Time
	rng    *rand.Rand
	last   [8]parley.Number
	erased map[string]bool // by room and sequence
}

func (x *eraseTest) options(seed byte) Options {
	return Options{
		Manual: true, MergeRaw: true, Random: rand.NewChaCha8([32]byte{seed}), Now: func() time.Time { return x.clock },
		SealAfter: 20 * day, SealEvery: 5 * day, EraseWithin: 4 * day,
		Archive: x.store, ArchiveAfter: 30 * day, ArchiveLocal: 32 << 10, ArchiveKeep: 3 * day,
	}
}

func (x *eraseTest) open(seed byte) { x.e = open(x, x.fs, testDir, erasing{}, x.options(seed)) }

// objectsWith are those of the archive that have some bytes.
func objectsWith(t testing.TB, store object.Store, part string) (found []string) {
	t.Helper()
	for name, b := range objectsIn(t, store) {
		if bytes.Contains(b, []byte(part)) {
			found = append(found, name)
		}
	}
	return found
}

func objectsIn(t testing.TB, store object.Store) map[string][]byte {
	t.Helper()
	all := make(map[string][]byte)
	for info, err := range store.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, info.Size)
		if err := object.ReadAt(t.Context(), store, info.Name, b, 0); err != nil {
			t.Fatal(err)
		}
		all[info.Name] = b
	}
	return all
}

// copyObjects is another store with the same objects.
func copyObjects(t testing.TB, store object.Store) object.Store {
	t.Helper()
	to := object.NewMemory(time.Now)
	for name, b := range objectsIn(t, store) {
		if _, err := to.Put(t.Context(), name, bytes.NewReader(b), int64(len(b)), object.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return to
}

// talk sends some messages, of which some are to be erased.
func (x *eraseTest) talk() {
	for n := range x.last {
		for range x.rng.IntN(1 + 4*n) {
			x.last[n]++
			body := fmt.Sprint(n, "/", x.last[n])
			if x.rng.IntN(5) == 0 {
				body += secret
				x.erased[fmt.Sprint(n, "/", x.last[n])] = false
			}
			send(x.T, x.e, room(n), born(1, 1), x.last[n], body)
		}
	}
}

// erase erases what is to be, but for a few: newer ones more often.
func (x *eraseTest) erase(all bool) {
	for n, last := range x.last {
		for s := parley.Number(1); s <= last; s++ {
			name := fmt.Sprint(n, "/", s)
			if done, due := x.erased[name]; due && !done && (all || x.rng.IntN(int(last-s)+4) == 0) {
				erase(x, x.e, room(n), parley.Seq(s), parley.Seq(s))
				x.erased[name] = true
			}
		}
	}
}

// check reads everything.
func (x *eraseTest) check() {
	x.Helper()
	defer strict.Check(x)
	for n, last := range x.last {
		all, err := readAll(x, x.e, room(n), 1)
		if err != nil || len(all) != int(last) {
			x.Fatalf("room %d has %d messages of %d: %v", n, len(all), last, err)
		}
		for i, m := range all {
			name := fmt.Sprint(n, "/", i+1)
			body, due := string(PlainBody(m)), name
			if _, ok := x.erased[name]; ok {
				due += secret
			}
			if m.Seq != parley.Seq(i+1) || int(m.Ordinal) != i+1 || body != due && !(m.Erased && body == "" && x.erased[name]) {
				x.Fatalf("message %s is %d %q, erased: %v; it was to be: %v", name, m.Seq, body, m.Erased, x.erased[name])
			}
		}
	}
}

// settle does all that is to be done.
func (x *eraseTest) settle() {
	x.Helper()
	if err := x.e.Settle(x.Context()); err != nil {
		x.Fatal(err)
	}
	for x.e.Step(PieceLog) || x.e.Step(PieceApply) || x.e.Step(PieceFlush) {
	}
}

// What is erased has left the disk when its time is over: young segments, which may wait for
// others to be merged with, the rest, pages, which nothing else writes anew, and the log, though
// nobody sends anything. Everything keeps its place, and what is not erased its body.
func TestErase(t *testing.T) {
	x := &eraseTest{T: t, fs: vfs.NewMem(), clock: time.Unix(1_800_000_000, 0), rng: rand.New(rand.NewPCG(1, 7)), erased: make(map[string]bool)}
	x.open(1)
	for d := range 60 {
		x.talk()
		x.erase(false)
		x.settle()
		if x.clock = x.clock.Add(day); d%20 == 10 {
			x.check()
			closeEngine(t, x.e)
			x.open(byte(d))
		}
	}
	if s := x.e.Stats(); s.Pages < 5 || s.Erasing == 0 || s.ErasedBytes == 0 || x.clock.Sub(s.EraseOldest) > s.EraseWithin {
		t.Errorf("%d segments of pages; %d messages wait, the oldest since %v; %d bytes were written for them", s.Pages, s.Erasing, x.clock.Sub(s.EraseOldest), s.ErasedBytes)
	}
	x.erase(true)
	x.settle()
	if len(filesWith(t, x.fs, testDir, secret)) < 5 {
		t.Error("nothing waits for its time")
	}
	x.clock = x.clock.Add(3 * day)
	for range 8 {
		x.settle()
		x.clock = x.clock.Add(time.Hour)
	}
	if s := x.e.Stats(); s.Erasing != 0 || !s.EraseOldest.IsZero() || s.SegmentMessages+s.PageMessages == 0 {
		t.Errorf("%d messages wait, the oldest since %v", s.Erasing, s.EraseOldest)
	}
	if left := filesWith(t, x.fs, testDir, secret); left != nil {
		t.Errorf("%v have what was erased", left)
	}
	x.check()
	closeEngine(t, x.e)
}

// What is erased has left the disk in time, too, where nothing else happens: nobody sends anything, or has
// the store settled.
func TestEraseOnQuietServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := open(t, fs, testDir, erasing{}, Options{MergeRaw: true, EraseWithin: 4 * time.Hour})
		send(t, e, room(1), born(1, 1), 1, secret)
		send(t, e, room(1), born(1, 1), 2, "another")
		erase(t, e, room(1), 1, 1)
		if s := e.Stats(); !s.EraseOldest.Equal(time.Now()) {
			t.Errorf("the oldest waits since %v", s.EraseOldest)
		}
		time.Sleep(4 * time.Hour)
		if found := filesWith(t, fs, testDir, secret); found != nil || !e.Stats().EraseOldest.IsZero() {
			t.Errorf("%v have what was erased %v", found, e.Stats().EraseOldest)
		}
		closeEngine(t, e)
	})
}

// What is erased leaves the archive too: at the same time, but for the objects from which nothing is
// read any more, which stay for who restores an older backup. Those of another store stay for good.
func TestEraseArchived(t *testing.T) {
	x := &eraseTest{
		T: t, fs: vfs.NewMem(), store: object.NewMemory(time.Now),
		clock: time.Unix(1_800_000_000, 0), rng: rand.New(rand.NewPCG(3, 7)), erased: make(map[string]bool),
	}
	foreign := []byte("of another store, which was restored from a backup: " + secret)
	if _, err := x.store.Put(t.Context(), "pages/0000000000000001/x", bytes.NewReader(foreign), int64(len(foreign)), object.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	x.open(1)
	for range 60 {
		x.talk()
		x.settle()
		x.clock = x.clock.Add(day)
	}
	x.erase(true)
	if err := x.e.catalogue.noteObject("pages/0000000000000001/x", 0); err != nil {
		t.Fatal(err)
	}
	before := len(objectsWith(t, x.store, secret))
	x.clock = x.clock.Add(3 * day)
	for range 8 {
		x.settle()
		x.clock = x.clock.Add(time.Hour)
	}
	s := x.e.Stats()
	if s.Erasing != 0 || !s.EraseOldest.IsZero() || s.Archive.Leaving != before || s.Archive.Segments < 3 || before < 4 {
		t.Errorf("%d messages wait, the oldest since %v; of %d objects with some, %+v", s.Erasing, s.EraseOldest, before, s.Archive)
	}
	if found := filesWith(t, x.fs, testDir, secret); found != nil {
		t.Errorf("%v have what was erased", found)
	}
	x.check()
	x.clock = x.clock.Add(3 * day)
	x.settle()
	if found := objectsWith(t, x.store, secret); len(found) != 1 || x.e.Stats().Archive.Leaving != 1 {
		t.Errorf("%v have what was erased, and %+v", found, x.e.Stats().Archive)
	}
	if leaving, err := x.e.Leaving(); err != nil || len(leaving) > 0 {
		t.Errorf("%v are said to leave, %v", leaving, err)
	}
	x.check()
	closeEngine(t, x.e)
}

// The power is cut at each change to the disk while segments are written anew and the log is
// renewed. What is left reads as before, and soon has nothing any more that was erased: neither
// in what a crash interrupted nor in what it left.
func TestEraseWithPowerCuts(t *testing.T) { eraseWithPowerCuts(t, nil) }

// Likewise with an archive, whose objects stay as they are when the power is cut.
func TestEraseArchivedWithPowerCuts(t *testing.T) { eraseWithPowerCuts(t, object.NewMemory(time.Now)) }

func eraseWithPowerCuts(t *testing.T, archive object.Store) {
	testenv.SkipSlow(t)
	x := &eraseTest{T: t, store: archive, fs: vfs.NewCrashableMem(), clock: time.Unix(1_800_000_000, 0), rng: rand.New(rand.NewPCG(2, 7)), erased: make(map[string]bool)}
	x.open(1)
	for range 40 {
		x.talk()
		x.settle()
		x.clock = x.clock.Add(day)
	}
	x.erase(true)
	x.settle()
	base, began := x.fs.CrashClone(vfs.CrashCloneCfg{}), x.clock.Add(3*day)
	closeEngine(t, x.e)
	objects := func(from object.Store) object.Store {
		if archive == nil {
			return nil
		}
		return copyObjects(t, from)
	}

	// finish lets the time of the erasures end, and returns how many changes that took.
	finish := func(disk vfs.FS) {
		x.clock = began
		x.e = open(t, disk, testDir, erasing{}, x.options(2))
		for range 8 {
			x.settle()
			x.clock = x.clock.Add(time.Hour)
		}
		closeEngine(t, x.e)
	}
	cuts := 0
	for at := int64(1); ; at += 13 {
		fs, left := base.CrashClone(vfs.CrashCloneCfg{}), (*vfs.MemFS)(nil)
		x.store = objects(archive)
		var stored object.Store
		var changes atomic.Int64 // some are Pebble's
		finish(hooked(fs, func(op errorfs.Op) error {
			if changesDisk(op) && changes.Add(1) == at {
				stored = objects(x.store)
				left = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * (cuts % 3), RNG: rand.New(rand.NewPCG(uint64(at), 3))})
			}
			return nil
		}))
		if left == nil {
			break
		}
		cuts++
		x.store = stored
		x.e = open(t, left, testDir, erasing{}, x.options(3))
		x.check()
		for range 8 {
			x.settle()
			x.clock = x.clock.Add(time.Hour)
		}
		x.check()
		if s := x.e.Stats(); s.Erasing != 0 || !s.EraseOldest.IsZero() {
			t.Errorf("cut %d: %d messages wait, the oldest since %v", at, s.Erasing, s.EraseOldest)
		}
		if archive != nil {
			x.clock = x.clock.Add(4 * day)
			x.settle()
			if found := objectsWith(t, x.store, secret); found != nil {
				t.Fatalf("cut %d: in the archive %v have what was erased", at, found)
			}
			x.check()
		}
		closeEngine(t, x.e)
		if found := filesWith(t, left, testDir, secret); found != nil {
			t.Fatalf("cut %d: %v have what was erased", at, found)
		}
	}
	if cuts < 20 {
		t.Errorf("%d cuts", cuts)
	}
}

// Who reads while messages are erased, and their segments and log files are replaced, finds each
// in its place, with its body or without.
func TestEraseBesideReaders(t *testing.T) {
	strict.Test(t)
	fs, done := vfs.NewMem(), make(chan struct{})
	e := open(t, fs, testDir, erasing{}, Options{EraseWithin: 40 * time.Millisecond, MergeRaw: true, HeadRowsMax: 30})
	var readers sync.WaitGroup
	for n := range 2 {
		readers.Go(func() {
			for !isClosed(done) {
				all, err := readAll(t, e, room(n), 1)
				if err != nil {
					t.Error(err)
					return
				}
				for i, m := range all {
					body := string(PlainBody(m))
					if due := fmt.Sprint(i + 1); m.Seq != parley.Seq(i+1) || !m.Erased && body != due && body != due+secret || m.Erased && (body != "" || i%3 != 0 && i < 269) {
						t.Errorf(strict.Marker+"message %d is %d %q, erased: %v", i+1, m.Seq, body, m.Erased)
						return
					}
				}
			}
		})
	}
	stop := sync.OnceFunc(func() {
		close(done)
		readers.Wait()
	})
	defer stop()
	for s := range parley.Number(300) {
		for n := range 2 {
			body := fmt.Sprint(s + 1)
			if s%3 == 0 {
				body += secret
			}
			send(t, e, room(n), born(1, 1), s+1, body)
			if s >= 30 && s%3 == 0 {
				erase(t, e, room(n), parley.Seq(s-30+1), parley.Seq(s-30+1))
			}
		}
	}
	for n := range 2 {
		erase(t, e, room(n), 270, 300) // with some that stand between
	}
	for late := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Millisecond) {
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		s := e.Stats()
		if s.Erasing == 0 && s.EraseOldest.IsZero() {
			break
		}
		if time.Now().After(late) {
			t.Fatalf("%d messages wait, the oldest since %v", s.Erasing, s.EraseOldest)
		}
	}
	stop()
	closeEngine(t, e)
	if found := filesWith(t, fs, testDir, secret); found != nil {
		t.Errorf("%v have what was erased", found)
	}
}

// A segment that was to be written anew, and that a merge has taken up meanwhile, is not waited for.
func TestSettleWithMergedRewrite(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, erasing{}, Options{})
	defer closeEngine(t, e)
	ctx, end := context.WithTimeout(t.Context(), 10*time.Second)
	defer end()
	e.rewrites.look()
	e.rewrites.looking <- struct{}{} // whoever did has found nothing
	e.rewrites.mu.Lock()
	e.rewrites.due = []*openSegment{{}}
	e.rewrites.mu.Unlock()
	<-e.rewrites.looking
	if err := e.Settle(ctx); err != nil {
		t.Error(err)
	}
}

// Who settles waits for who looks what is to be erased.
func TestSettleAwaitsLook(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, erasing{}, Options{})
	defer closeEngine(t, e)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	e.rewrites.looking <- struct{}{}
	ctx, end := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer end()
	if err := e.Settle(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("somebody looks, and it has settled: %v", err)
	}
	<-e.rewrites.looking
	if err := e.Settle(t.Context()); err != nil {
		t.Error(err)
	}
}

// A seal may take days. What is erased meanwhile leaves the log in time all the same.
func TestEraseBesideSeal(t *testing.T) {
	var clock atomic.Int64
	var once sync.Once
	sealing, goOn := make(chan struct{}), make(chan struct{})
	fs := hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && inFolder(op, restDir) {
			once.Do(func() { close(sealing) })
			<-goOn
		}
		return nil
	})
	e := open(t, fs, testDir, erasing{}, Options{SealAfter: 1, SealEvery: day, EraseWithin: 4 * day, Now: func() time.Time { return time.Unix(clock.Load(), 0) }})
	defer closeEngine(t, e)
	defer close(goOn)
	send(t, e, room(1), born(1, 1), 1, secret)
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	clock.Store(int64(2 * day / time.Second))
	e.merges.wake()
	<-sealing
	erase(t, e, room(1), 1, 1)
	clock.Store(int64(6 * day / time.Second))
	e.merges.wake()
	for begun := time.Now(); e.unflushed() != 0; time.Sleep(time.Millisecond) {
		if time.Since(begun) > 10*time.Second {
			t.Fatal("beside a seal nobody looks for what is to be erased")
		}
	}
}

// Segments are written anew quietly while somebody sends, but not when what is erased in them would be late.
func TestLateErasuresHurry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := open(t, vfs.NewMem(), testDir, Plain{}, Options{EraseWithin: 8 * time.Hour})
		defer closeEngine(t, e)
		var sender sync.WaitGroup
		stop := make(chan struct{})
		defer func() { close(stop); sender.Wait() }()
		sender.Go(func() {
			for !isClosed(stop) {
				e.stats.applied.Add(1)
				time.Sleep(time.Millisecond)
			}
		})
		const work = 100 * time.Millisecond
		for _, since := range []time.Duration{0, 6*time.Hour + time.Minute, 7*time.Hour + time.Minute} {
			e.rewrites.oldest.Store(time.Now().Add(-since).UnixMicro())
			p, begun := e.rewrites.pacer(), time.Now()
			for range 10 {
				time.Sleep(work / 10)
				if err := p.pace(1 << 20); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(begun); (took > work) != (since < 7*time.Hour) {
				t.Errorf("%v of work took %v, %v after something was erased", work, took, since)
			}
		}
	})
}
