package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/directio"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/segment"
)

const (
	diskRooms = 24
	diskRun   = 6 // messages of a conversation in each head
)

// diskStore is a store on the real file system, which alone has a page cache.
type diskStore struct {
	*Engine
	t     *testing.T
	last  parley.Seq   // of each conversation
	ahead atomic.Int64 // of the clock
}

func openDiskStore(t *testing.T, heads int, o Options) *diskStore {
	s := &diskStore{t: t}
	o.HeadSize, o.ReserveBytes = 512<<10, 1
	o.Now = func() time.Time { return scrubEpoch.Add(time.Duration(s.ahead.Load())) }
	s.Engine = open(t, vfs.Default, t.TempDir(), erasing{}, o)
	t.Cleanup(func() { closeEngine(t, s.Engine) })
	for range heads {
		s.addHead()
	}
	return s
}

func (s *diskStore) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func diskBody(n int, seq parley.Seq) string { return fmt.Sprintf("%150d/%150d", n, seq) }

func (s *diskStore) addHead() {
	var all []Command
	for range diskRun {
		s.last++
		for n := range diskRooms {
			all = append(all, PlainAppend(s.Engine, room(n), born(1, 1), parley.Number(s.last), []byte(diskBody(n, s.last))))
		}
	}
	testenv.Await(s.t, func() error {
		results, err := s.AppendWait(s.t.Context(), all...)
		for _, r := range results {
			if r.Code != parley.OK {
				return r.Code
			}
		}
		return err
	})
	s.check(s.Settle(s.t.Context()))
}

// verify reads a range. Messages up to gone must be erased, and others whole unless they are erased.
func (s *diskStore) verify(n int, want parley.SeqRange, gone parley.Seq) error {
	for m, err := range s.Read(s.t.Context(), s.Partition(0, room(n)), room(n), want) {
		if err != nil {
			return err
		}
		body := diskBody(n, want.From)
		if m.Erased || m.Seq <= gone {
			body = ""
		}
		if string(PlainBody(m)) != body {
			return strict.Errorf("message %d of conversation %d is %q, want %q", want.From, n, PlainBody(m), body)
		}
		want.From++
	}
	if !want.Empty() {
		return strict.Errorf("conversation %d lacks %v", n, want)
	}
	return nil
}

func (s *diskStore) verifyAll() {
	for n := range diskRooms {
		s.check(s.verify(n, parley.SeqRange{From: 1, To: s.last}, 0))
	}
}

// dropPages empties the page cache of the segments.
func (s *diskStore) dropPages() {
	for o := range s.segments.current.Load().each() {
		f, err := os.Open(o.files[0])
		s.check(err)
		s.check(errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()))
	}
}

// dropRows evicts the rows that are flushed and not in use.
func (s *diskStore) dropRows() {
	for n := range diskRooms {
		id := room(n)
		p := s.partitions[s.Partition(0, id)]
		p.mu.Lock()
		if c := p.conversations.find(&id); c != nil && c.state == present && c.pins == 0 && c.head < uint32(s.oldest.Load()) {
			p.conversations.remove(c)
			s.account(p)
		}
		p.mu.Unlock()
	}
}

// diskBytes returns how much f reads from the device in the calling goroutine.
func (s *diskStore) diskBytes(f func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	s.check(unix.Getrusage(unix.RUSAGE_THREAD, &before))
	f()
	s.check(unix.Getrusage(unix.RUSAGE_THREAD, &after))
	return 512 * int64(after.Inblock-before.Inblock)
}

func TestCachedReadsOfAllTiers(t *testing.T) {
	s := openDiskStore(t, mergeWidth+2, Options{SealAfter: 20 * day, SealEvery: 5 * day})
	s.ahead.Add(int64(30 * day))
	for range mergeWidth + 2 {
		s.addHead()
	}
	set := s.segments.current.Load()
	if len(set.pages) == 0 {
		t.Fatal("nothing was sealed")
	}
	for o := range set.each() {
		i := o.reader.Info()
		if short := uint64(i.Blocks) > i.Raw/(32<<10)+1; short != (o.role == young) {
			t.Errorf("%s has %d blocks for %d bytes", o.files[0], i.Blocks, i.Raw)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		if i%10 == 0 {
			s.dropRows()
			s.segments.cache.Resize(int64(rng.IntN(2)) << 26)
		}
		if i%25 == 0 {
			s.dropPages()
		}
		a, b := 1+parley.Seq(rng.IntN(int(s.last))), 1+parley.Seq(rng.IntN(int(s.last)))
		s.check(s.verify(rng.IntN(diskRooms), parley.SeqRange{From: min(a, b), To: max(a, b)}, 0))
	}
}

func TestScrubBypassesCaches(t *testing.T) {
	s := openDiskStore(t, 1, Options{Manual: true, ScrubEvery: time.Hour})
	o := s.segments.current.Load().all[0]
	pass := func() {
		for before := s.Stats().ScrubPassed; s.Stats().ScrubPassed.Equal(before); s.ahead.Add(int64(10 * time.Minute)) {
			s.Step(PieceScrub)
		}
	}
	s.dropPages()
	if s.diskBytes(s.verifyAll) == 0 {
		t.Skip("the temporary directory does not count reads from a device")
	}
	s.verifyAll()
	_, err := os.ReadFile(o.files[0])
	s.check(err)
	if n := s.diskBytes(pass); n < o.size || o.damaged.Load() {
		t.Errorf("the scrubber read %d of %d bytes from the disk; damaged: %v", n, o.size, o.damaged.Load())
	}
	flip(t, vfs.Default, o.files[0], o.size/2)
	s.verifyAll() // from the block cache
	pass()
	if !o.damaged.Load() {
		t.Error("the scrubber missed a flipped bit")
	}
}

func TestCachedRowIsNotStale(t *testing.T) {
	s, id := openDiskStore(t, 1, Options{}), room(0)
	p := s.partitions[s.Partition(0, id)]
	s.dropRows()
	s.verifyAll()
	image, set := s.segments.cachedRow(segment.Key{Partition: p.id, Conversation: id}, make([]byte, directio.Align))
	if image == nil {
		t.Skip("the temporary directory does not support RWF_NOWAIT")
	}
	add := func() bool {
		s.dropRows()
		p.mu.Lock()
		defer p.mu.Unlock()
		return s.addRow(p, &id, image, set)
	}
	if !add() {
		t.Error("the newest image was rejected")
	}
	s.addHead()
	if add() {
		t.Error("an image from before a flush was accepted")
	}
	s.verifyAll()

	s.dropRows()
	ctx, _ := BorrowRows(t.Context())
	s.check(s.Look(ctx, p.id, id, func(*View, *Conversation) {}))
	if n := len(ctx.Value(borrowedKey{}).(*borrowed).rows); n != 1 {
		t.Errorf("%d borrowed rows, want 1", n)
	}
}

// Readers keep every cache full and reload rows, while messages are appended, merged and erased.
func TestCachesForgetErasedMessages(t *testing.T) {
	s := openDiskStore(t, 2, Options{EraseWithin: time.Hour})
	var last, gone atomic.Uint64
	last.Store(uint64(s.last))
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop()
	const erasedRooms = 4
	for n := range erasedRooms {
		readers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(100 * time.Microsecond) {
				s.dropRows()
				if err := s.verify(n, parley.SeqRange{From: 1, To: parley.Seq(last.Load())}, parley.Seq(gone.Load())); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range mergeWidth {
		s.verifyAll()
		to := s.last - diskRun/2
		for n := range erasedRooms {
			erase(t, s.Engine, room(n), parley.Seq(gone.Load())+1, to)
		}
		s.addHead()
		last.Store(uint64(s.last))
		s.ahead.Add(int64(time.Hour))
		s.check(s.Settle(ctx))
		gone.Store(uint64(to))
		s.check(s.verify(0, parley.SeqRange{From: 1, To: s.last}, to))
	}
	if s.Stats().BlockHits == 0 {
		t.Error("no read used the block cache")
	}
}

func TestPreloadStaysWithinTheCacheSize(t *testing.T) {
	s := openDiskStore(t, 4, Options{})
	if s.diskBytes(s.verifyAll) == 0 {
		t.Skip("the temporary directory does not count reads from a device")
	}
	s.dropPages()
	all := s.segments.current.Load().all
	limit := all[0].size
	if n := s.diskBytes(func() { segment.Preload(t.Context(), readersOf(all), limit) }); n < limit/2 || n > 2*limit {
		t.Errorf("read %d bytes with a limit of %d", n, limit)
	}
	s.preload()
	s.dropRows()
	s.segments.cache.Resize(0)
	if n := s.diskBytes(s.verifyAll); n != 0 {
		t.Errorf("read %d bytes from the disk after preloading everything", n)
	}
}
