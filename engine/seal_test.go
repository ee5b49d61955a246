package engine

import (
	"fmt"
	"math/rand/v2"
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
	"github.com/parleychat/parley/tiering/segment"
)

// TestSeal lets half a year pass, in which some talk daily and some once a month. What is
// older than 30 days leaves the segments that are merged, and everything reads as before,
// each page in two places at most.
func TestSeal(t *testing.T) {
	testenv.SkipSlow(t)
	fs, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 9))
	clock := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	opts := Options{SealAfter: 30 * 24 * time.Hour, Now: func() time.Time { clock = clock.Add(time.Millisecond); return clock }}
	e := byHand(t, fs, 1, opts)
	const rooms = 24
	var last [rooms]parley.Number
	for day := range 180 {
		for n := range rooms {
			messages := rng.IntN(2*n + 1)
			if n < 4 {
				messages = 0
				if day%30 == n {
					messages = 1
				}
			}
			for range messages {
				last[n]++
				send(t, e, room(n), born(1, 1), last[n], fmt.Sprint(n, "/", last[n]))
			}
		}
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		if clock = clock.Add(24 * time.Hour); day == 100 {
			closeEngine(t, e)
			e = byHand(t, fs, 2, opts)
		}
	}
	s, total := e.Stats(), uint64(0)
	for n := range rooms {
		total += uint64(last[n])
		checkRoom(t, e, rng, n, parley.Seq(last[n]))
	}
	// A week waits for its end, and thirty days; all are about as busy.
	if s.Pages < 18 || s.SegmentMessages+s.PageMessages != total || s.SegmentMessages > total/4 {
		t.Errorf("%d segments of pages with %d of %d messages; %d others with %d", s.Pages, s.PageMessages, total, s.Segments, s.SegmentMessages)
	}
	closeEngine(t, e)
	e = byHand(t, fs, 3, opts)
	defer closeEngine(t, e)
	for n := range rooms {
		checkRoom(t, e, rng, n, parley.Seq(last[n]))
		last[n]++
		if r := send(t, e, room(n), born(1, 1), last[n], fmt.Sprint(n, "/", last[n])); r.Seq != parley.Seq(last[n]) {
			t.Errorf("room %d goes on with %d behind %d", n, r.Seq, last[n]-1)
		}
	}
}

// checkRoom reads some ranges of a conversation, and all of it.
func checkRoom(t *testing.T, e *Engine, rng *rand.Rand, n int, last parley.Seq) {
	t.Helper()
	defer strict.Check(t)
	for i := range 20 {
		want := parley.SeqRange{From: 1, To: last}
		if i > 0 {
			want.From = 1 + parley.Seq(rng.Uint64N(uint64(last)))
			want.To = min(last, want.From+segment.PageMessages-1)
			if at := placesOf(t, e, room(n), want); at > 2 && i < 10 {
				t.Errorf("room %d: messages %v are in %d segments", n, want, at)
			}
		}
		due := want.From
		for m, err := range e.Read(t.Context(), e.Partition(0, room(n)), room(n), want) {
			if err != nil {
				t.Fatalf("room %d, %v: %v", n, want, err)
			}
			if got := string(PlainBody(m)); m.Seq != due || got != fmt.Sprint(n, "/", due) {
				t.Fatalf("room %d: %d is %q, want %d", n, m.Seq, got, due)
			}
			due++
		}
		if due != want.To+1 {
			t.Fatalf("room %d: %v ends before %d", n, want, due)
		}
	}
}

// placesOf counts the segments of pages that hold some of a range.
func placesOf(t *testing.T, e *Engine, c parley.ConversationID, want parley.SeqRange) (n int) {
	set := e.segments.acquire()
	defer e.segments.release(set)
	for _, o := range set.pages {
		for _, err := range o.read(t.Context(), segment.Key{Partition: e.Partition(0, c), Conversation: c}, want) {
			if err != nil {
				t.Fatal(err)
			}
			n++
			break
		}
	}
	return n
}

const day = 24 * time.Hour

// sealedEach is a store by hand whose clock moves when it is told to, and which seals each
// day for itself once it is over.
func sealedEach(t *testing.T, fs vfs.FS, clock *time.Time) *Engine {
	t.Helper()
	return byHand(t, fs, 1, Options{SealAfter: 1, SealEvery: day, Now: func() time.Time { return *clock }})
}

// settleNextDay seals what was sent until now.
func settleNextDay(t *testing.T, e *Engine, clock *time.Time) {
	t.Helper()
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	*clock = clock.Add(day)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// What has waited long is sealed several periods at a time, and no later than that.
func TestSealOfManyPeriods(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	opts := Options{SealAfter: 1000 * day, SealEvery: day, Now: func() time.Time { return clock }}
	e := byHand(t, fs, 1, opts)
	const days, each = 20, 60
	for d := range days {
		for n := range each {
			send(t, e, room(1), born(1, 1), parley.Number(d*each+n+1), fmt.Sprint(1, "/", d*each+n+1))
		}
		settleNextDay(t, e, &clock)
	}
	if s := e.Stats(); s.Pages != 0 {
		t.Fatalf("%d segments were sealed too soon", s.Pages)
	}
	closeEngine(t, e)
	opts.SealAfter = 1
	e = byHand(t, fs, 2, opts)
	defer closeEngine(t, e)
	if err := e.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s := e.Stats(); s.Pages != (days+sealPeriods-1)/sealPeriods || s.PageMessages != days*each {
		t.Errorf("%d messages in %d segments of pages", s.PageMessages, s.Pages)
	}
	checkRoom(t, e, rand.New(rand.NewPCG(1, 9)), 1, days*each)
}

// Where there is no room to seal many periods at once, it is one after the other.
func TestSealInLittleRoom(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	e := byHand(t, fs, 1, Options{SealAfter: 1000 * day, SealEvery: day, Now: func() time.Time { return clock }})
	for d := range 3 {
		for n := range segment.PageMessages {
			send(t, e, room(1), born(1, 1), parley.Number(d*segment.PageMessages+n+1), "body")
		}
		settleNextDay(t, e, &clock)
	}
	all := e.segments.current.Load().all
	closeEngine(t, e)
	const reserve = 1 << 20
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: reserve + uint64(3*all[0].size), TotalBytes: 1 << 30})
	e = byHand(t, fs, 2, Options{SealAfter: 1, SealEvery: day, ReserveBytes: reserve, Now: func() time.Time { return clock }})
	defer closeEngine(t, e)
	if err := e.Settle(t.Context()); err != nil || e.Stats().Pages != 3 {
		t.Errorf("%v, %d segments of pages", err, e.Stats().Pages)
	}
}

// varied is Plain for messages that have nothing in common.
type varied struct{ Plain }

func (varied) Repeats(*Command) int { return 0 }

// A run that all but fills a page stays with the rest, while others talk: who has written
// nothing in a period is not looked for in its pages.
func TestSealOfQuietRoom(t *testing.T) {
	for size := 370; size <= 390; size += 2 {
		clock := time.Unix(1_800_000_000, 0)
		e := open(t, vfs.NewMem(), testDir, varied{}, Options{Manual: true, SealAfter: 1, SealEvery: day, Now: func() time.Time { return clock }})
		for n := range 40 {
			send(t, e, room(1), born(1, 1), parley.Number(n+1), strings.Repeat("word ", size)[:size])
		}
		for n := range 3 {
			settleNextDay(t, e, &clock)
			if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 40 {
				t.Errorf("40 messages of %d bytes: %d can be read after %d days: %v", size, len(all), n+1, err)
			}
			send(t, e, room(2), born(1, 1), parley.Number(n+1), "else")
		}
		closeEngine(t, e)
	}
}

// A seal that finds no room leaves nothing that takes some, and is done when there is.
func TestSealWithoutRoom(t *testing.T) {
	for _, folder := range []string{restDir, pagesDir} {
		var full atomic.Bool
		disk := hooked(vfs.NewMem(), func(op errorfs.Op) error {
			if full.Load() && inFolder(op, folder) && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileWriteAt) {
				return syscall.ENOSPC
			}
			return nil
		})
		clock := time.Unix(1_800_000_000, 0)
		e := sealedEach(t, disk, &clock)
		for n := range 2 * segment.PageMessages {
			send(t, e, room(1), born(1, 1), parley.Number(n+1), "body")
		}
		full.Store(true)
		settleNextDay(t, e, &clock)
		for _, dir := range []string{restDir, pagesDir} {
			if left, err := disk.List(disk.PathJoin(testDir, dir)); err != nil || len(left) > 0 {
				t.Errorf("no room in %s: %q is left in %s, %v", folder, left, dir, err)
			}
		}
		full.Store(false)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Pages != 1 {
			t.Errorf("settle: %v, %d segments of pages", err, e.Stats().Pages)
		}
		closeEngine(t, e)
	}
}

// What is erased leaves the disk, though a seal that is due finds no room there.
func TestEraseWithoutRoomToSeal(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	opts := Options{
		Manual: true, MergeRaw: true, HeadSize: 1 << 20, ReserveBytes: 1 << 20, Now: func() time.Time { return clock },
		SealAfter: 1, SealEvery: day, EraseWithin: 4 * day,
	}
	e := open(t, fs, testDir, erasing{}, opts)
	defer closeEngine(t, e)
	for n := range 2 * segment.PageMessages {
		send(t, e, room(1), born(1, 1), parley.Number(n+1), secret)
	}
	settleNextDay(t, e, &clock)
	for n := range 200 {
		send(t, e, room(2), born(1, 1), parley.Number(n+1), strings.Repeat("word ", 100))
	}
	erase(t, e, room(1), 1, 2*segment.PageMessages)
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	clock = clock.Add(4 * day)
	sealed, old := e.segments.current.Load().pages, fs.PathJoin(testDir, pagesDir)
	if len(sealed) != 1 || len(filesWith(t, fs, old, secret)) != 1 {
		t.Fatalf("%d segments of pages, of which %v have the text", len(sealed), filesWith(t, fs, old, secret))
	}
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: opts.ReserveBytes + uint64(sealed[0].size), TotalBytes: 1 << 30})
	for range 5 {
		e.Step(PieceMerge)
	}
	if left := filesWith(t, fs, old, secret); left != nil || e.Stats().Pages != 1 {
		t.Errorf("%v have what was erased, of %d segments of pages", left, e.Stats().Pages)
	}
}

// Settle seals what has grown old while nobody wrote.
func TestSettleSeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := open(t, vfs.NewMem(), testDir, Plain{}, Options{SealAfter: time.Hour, SealEvery: time.Hour})
		defer closeEngine(t, e)
		for n := range segment.PageMessages {
			send(t, e, room(1), born(1, 1), parley.Number(n+1), "body")
		}
		if err := e.Settle(t.Context()); err != nil || e.Stats().Pages != 0 {
			t.Fatalf("%v, %d segments of pages too early", err, e.Stats().Pages)
		}
		time.Sleep(3 * time.Hour)
		if err := e.Settle(t.Context()); err != nil || e.Stats().Pages != 1 {
			t.Errorf("%v, %d segments of pages", err, e.Stats().Pages)
		}
	})
}

// The power is cut before each thing that a seal does to the disk, also the second, which has a
// rest and pages before it. Whatever is left opens, has every message, and is sealed then.
func TestCutDuringSeal(t *testing.T) {
	strict.Test(t)
	disk, rng := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 7))
	var mu sync.Mutex // the catalogue writes, too
	var left []*vfs.MemFS
	seals := false
	fs := hooked(disk, func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if seals && changesDisk(op) {
			left = append(left, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * (len(left) % 3), RNG: rng}))
		}
		return nil
	})
	clock := time.Unix(1_800_000_000, 0)
	e := sealedEach(t, fs, &clock)
	sent := [...]int{3 * segment.PageMessages, segment.PageMessages + 2, 3} // in each room; the second fills a page late
	for half := range 2 {
		for n, all := range sent {
			for i := half * all / 2; i < (half+1)*all/2; i++ {
				send(t, e, room(n), born(1, 1), parley.Number(i+1), "body")
			}
		}
		if err := e.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock = clock.Add(day)
		mu.Lock()
		seals = half == 1
		mu.Unlock()
		if err := e.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	closeEngine(t, e)
	if len(left) < 10 {
		t.Fatalf("%d cuts", len(left))
	}
	for i, fs := range left {
		e := sealedEach(t, fs, &clock)
		for range 2 {
			for n, all := range sent {
				if got, err := readAll(t, e, room(n), 1); err != nil || len(got) != all {
					t.Errorf("cut %d of %d: room %d has %d messages of %d, %v", i, len(left), n, len(got), all, err)
				}
			}
			if err := e.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if s := e.Stats(); s.Pages != 2 || s.Segments != 1 {
			t.Errorf("cut %d of %d: %d segments of pages, %d others", i, len(left), s.Pages, s.Segments)
		}
		closeEngine(t, e)
	}
}

// A directory that is missing or damaged is made anew at the next start; one that is damaged meanwhile is done
// without.
func TestDirectoryMadeAnew(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	names, err := fs.List(fs.PathJoin(testDir, pagesDir))
	if err != nil {
		t.Fatal(err)
	}
	var directories []string
	for _, name := range names {
		if strings.HasSuffix(name, directorySuffix) {
			directories = append(directories, fs.PathJoin(testDir, pagesDir, name))
		}
	}
	if len(directories) != 3 || len(names) != 6 {
		t.Fatalf("%q", names)
	}
	if err := fs.Remove(directories[0]); err != nil {
		t.Fatal(err)
	}
	flip(t, fs, directories[1], 4096+30) // of what is held in memory
	flip(t, fs, directories[2], 20)
	e := sealedEach(t, fs, &clock)
	defer closeEngine(t, e)
	for _, path := range directories[:2] {
		if d, err := segment.OpenDirectory(fs, path); err != nil {
			t.Errorf("%s: %v", path, err)
		} else if _, ok, err := d.Run(e.Partition(parley.DefaultTenant, room(1)), room(1)); !ok || err != nil || d.Close() != nil {
			t.Errorf("%s: a run: %v, %v", path, ok, err)
		}
	}
	if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
		t.Errorf("%d messages, %v", len(all), err)
	}
}

// Where a directory can not be made, the store opens without it, and reads what can be read.
func TestStartWithoutDirectory(t *testing.T) {
	for _, fault := range []struct {
		kind   errorfs.OpKind
		suffix string
		err    error
	}{{errorfs.OpFileWrite, directorySuffix, syscall.ENOSPC}, {errorfs.OpFileReadAt, ".seg", syscall.EIO}} {
		mem, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
		sealedStore(t, mem, &clock)
		first := names(t, mem, testDir, pagesDir)[0]
		if err := mem.Remove(mem.PathJoin(testDir, pagesDir, first+directorySuffix)); err != nil {
			t.Fatal(err)
		}
		fs := hooked(mem, func(op errorfs.Op) error {
			if op.Kind == fault.kind && strings.HasSuffix(op.Path, first+strings.TrimPrefix(fault.suffix, ".seg")) &&
				(op.Kind != errorfs.OpFileReadAt || op.Offset == 4096) { // the first block
				return fault.err
			}
			return nil
		})
		e := byHand(t, fs, 2, Options{})
		if all, err := readAll(t, e, room(1), 2*segment.PageMessages+1); err != nil || len(all) != 4*segment.PageMessages {
			t.Errorf("%v: %d messages, %v", fault.err, len(all), err)
		}
		closeEngine(t, e)
	}
}

// Nor is that of another segment taken for one's own.
func TestDirectoryOfAnother(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	e := byHand(t, fs, 2, Options{})
	pages := e.segments.current.Load().pages
	closeEngine(t, e)
	if err := fs.Rename(pages[0].files[1], pages[1].files[1]); err != nil {
		t.Fatal(err)
	}
	e = byHand(t, fs, 3, Options{})
	defer closeEngine(t, e)
	if all, err := readAll(t, e, room(1), 1); err != nil || len(all) != 6*segment.PageMessages {
		t.Errorf("%d messages, %v", len(all), err)
	}
}

// Whoever asks for a conversation that is not in pages reads nothing for it: who looks for what is to be erased asks
// for many.
func TestNothingReadOfOthers(t *testing.T) {
	strict.Test(t)
	var reads atomic.Int64
	fs := hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && inFolder(op, pagesDir) {
			reads.Add(1)
		}
		return nil
	})
	clock := time.Unix(1_800_000_000, 0)
	sealedStore(t, fs, &clock)
	e := byHand(t, fs, 2, Options{})
	defer closeEngine(t, e)
	set := e.segments.acquire()
	defer e.segments.release(set)
	reads.Store(0)
	if runs := set.runsFrom(nil, segment.Key{Partition: 2, Conversation: room(2)}, 1); len(runs) > 0 || reads.Load() > 0 {
		t.Errorf("%d runs, %d reads", len(runs), reads.Load())
	}
}

// A seal may take long. What is merged meanwhile leaves the disk all the same.
func TestSealHoldsNothingElse(t *testing.T) {
	fs, clock := vfs.NewMem(), time.Unix(1_800_000_000, 0)
	e := sealedEach(t, fs, &clock)
	defer closeEngine(t, e)
	for n := range 1 + mergeWidth {
		send(t, e, room(1), born(1, 1), parley.Number(n+1), "body")
		if err := e.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			clock = clock.Add(2 * day)
		}
	}
	e.merges.mu.Lock()
	e.merges.busy[2] = true // so that the seal is due first
	e.merges.mu.Unlock()
	set, from, seal := e.merges.begin(true)
	if len(from) != 1 {
		t.Fatalf("%d segments are to be sealed", len(from))
	}
	e.merges.mu.Lock()
	delete(e.merges.busy, 2)
	e.merges.mu.Unlock()
	if !e.merges.step(false) {
		t.Error("no merge is due")
	}
	if left := names(t, fs, testDir, segmentsDir); len(left) != 2 {
		t.Errorf("beside a seal that runs there are %v", left)
	}
	if err := seal(from); err != nil {
		t.Error(err)
	}
	e.segments.release(set)
	e.merges.done(from, true)
}
