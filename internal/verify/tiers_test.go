package verify_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// tiersTest is a store with an archive, both of which fail, and what was acknowledged.
type tiersTest struct {
	*testing.T
	rng   *rand.Rand
	disk  *vfs.MemFS
	store object.Store
	s     *chat.Service
	clock atomic.Int64 // microseconds since 1970

	share  float64                   // of the calls to the archive that fail
	cutAt  atomic.Int64              // the change to the disk at which the power goes; 0: never
	at     atomic.Int64              // changes so far
	left   atomic.Pointer[vfs.MemFS] // what the power cut left; since then nothing reaches the archive
	faults int
	cuts   int

	who    []parley.Identity // who writes, and the reader of each room
	rooms  []parley.ConversationID
	stream parley.StreamID
	said   [][]saying
	total  int
}

// saying is one message. What is deleted is no secret any more, but still somewhere.
type saying struct {
	body    string
	deleted bool
}

const erasedText = "this was deleted"

func (x *tiersTest) fault(call, _ string) object.Fault {
	if x.left.Load() != nil {
		return object.Refused
	}
	if x.rng.Float64() >= x.share {
		return object.None
	}
	x.faults++
	return []object.Fault{object.Refused, object.Unanswered, object.Stalled, object.Missing, object.Truncated, object.Spoiled}[x.rng.IntN(6)]
}

// open opens the store on what is left of it.
func (x *tiersTest) open() {
	x.Helper()
	x.at.Store(0)
	x.left.Store(nil)
	disk := x.disk
	past := make(chan time.Time)
	close(past) // stalls are over at once
	fs := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpCreate, errorfs.OpLink, errorfs.OpRemove, errorfs.OpRename, errorfs.OpFileWrite, errorfs.OpFileWriteAt, errorfs.OpFileSync, errorfs.OpFileSyncData:
			if at := x.at.Add(1); at == x.cutAt.Load() {
				x.left.Store(disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(uint64(at), 5))}))
			}
		}
		return nil
	}))
	s, err := chat.Open(fs, dir, chat.Options{Engine: engine.Options{
		Partitions: 2, HeadSize: 192 << 10, Manual: true, ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler),
		Now:       func() time.Time { return time.UnixMicro(x.clock.Load()) },
		SealAfter: 10 * 24 * time.Hour, SealEvery: 5 * 24 * time.Hour, EraseWithin: 4 * 24 * time.Hour,
		Archive:      &object.Faulty{Store: x.store, Fault: x.fault, StallTime: time.Hour, After: func(time.Duration) <-chan time.Time { return past }},
		ArchiveAfter: 20 * 24 * time.Hour, ArchiveLocal: 64 << 10, ArchiveKeep: 3 * 24 * time.Hour,
	}})
	if err != nil {
		x.Fatal(err)
	}
	x.s = s
}

func (x *tiersTest) days(n int) { x.clock.Add(int64(n) * (24 * time.Hour).Microseconds()) }

// talk sends, and deletes what was said at any time.
func (x *tiersTest) talk() {
	x.Helper()
	for range x.rng.IntN(80) {
		r := x.rng.IntN(len(x.rooms))
		m := saying{body: fmt.Sprintf("%d of room %d %s", len(x.said[r])+1, r, strings.Repeat("words ", x.rng.IntN(9)))}
		if x.rng.IntN(8) == 0 {
			m.body += erasedText
		}
		insist(x, func() error {
			_, err := x.s.Send(x.Context(), x.who[0], parley.Draft{Conversation: x.rooms[r], Stream: x.stream, Number: parley.Number(len(x.said[r]) + 1), Kind: parley.KindText, Body: []byte(m.body)})
			return err
		})
		x.said[r] = append(x.said[r], m)
		x.total++
	}
	for range x.rng.IntN(4) {
		x.delete(x.rng.IntN(len(x.rooms)), x.rng.Float64())
	}
}

// delete deletes the first message behind a place whose text says that it will be.
func (x *tiersTest) delete(r int, from float64) {
	for i := int(from * float64(len(x.said[r]))); i < len(x.said[r]); i++ {
		if m := &x.said[r][i]; !m.deleted && strings.HasSuffix(m.body, erasedText) {
			insist(x, func() error { return x.s.Delete(x.Context(), x.who[0], x.rooms[r], parley.Seq(i+1)) })
			m.deleted = true
			return
		}
	}
}

// check reads everything.
func (x *tiersTest) check() {
	x.Helper()
	defer strict.Check(x)
	for r, said := range x.said {
		next := parley.Seq(1)
		for int(next) <= len(said) {
			page, err := x.s.History(x.Context(), x.who[1+r], x.rooms[r], parley.SeqRange{From: next, To: next + 99}, false)
			if err != nil {
				x.Fatalf("room %d from %d on: %v", r, next, err)
			}
			for i := range page.Items {
				m, due := &page.Items[i].Message, said[next-1]
				if m.Seq != next || m.Deleted != due.deleted || !due.deleted && string(m.Body) != due.body {
					x.Fatalf("message %d/%d is %d %q, deleted: %v; it was %+v", r, next, m.Seq, m.Body, m.Deleted, due)
				}
				next++
			}
			if len(page.Items) == 0 {
				x.Fatalf("room %d ends before %d of %d", r, next, len(said))
			}
		}
	}
}

// settle has all be done that is due, while things fail, and goes on from what a power cut left.
func (x *tiersTest) settle() {
	x.Helper()
	err := x.s.Engine().Settle(x.Context())
	if errors.Is(err, engine.ErrFailed) {
		x.Fatal(err)
	}
	left := x.left.Load()
	if left == nil {
		return
	}
	x.cuts++
	_ = x.s.Close()
	x.disk = left
	x.cutAt.Store(0)
	x.open()
}

// verify has the folder judged by rules of its own.
func (x *tiersTest) verify() {
	x.Helper()
	defer strict.Check(x)
	r, err := verify.Folder(x.disk.CrashClone(vfs.CrashCloneCfg{}), dir, func(name string) segment.Source { return archived{x.store, name} })
	if err != nil || len(r.Flaws) > 0 {
		x.Fatalf("%v, %q", err, r.Flaws)
	}
}

// TestTiersUnderFaults seals, archives and erases while the archive fails in every way and the power is cut
// at any change to the disk. Nothing that was acknowledged is lost or doubled, the folder is sound, and in
// the end nothing is left of what was deleted, here nor there. PARLEY_TIER_FAULTS is how many faults.
func TestTiersUnderFaults(t *testing.T) {
	faults, seed := 60, uint64(1)
	for name, set := range map[string]func(n int){"PARLEY_TIER_FAULTS": func(n int) { faults = n }, "PARLEY_SEED": func(n int) { seed = uint64(n) }} {
		if text := os.Getenv(name); text != "" {
			n, err := strconv.Atoi(text)
			if err != nil {
				t.Fatal(err)
			}
			set(n)
		}
	}
	x := &tiersTest{T: t, rng: rand.New(rand.NewPCG(seed, 4)), disk: vfs.NewCrashableMem(), store: object.NewMemory(time.Now)}
	x.clock.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	x.open()
	x.who = []parley.Identity{{User: parley.UserID{1}}, {User: parley.UserID{2}}, {User: parley.UserID{3}}, {User: parley.UserID{4}}}
	x.stream = x.s.NewStream()
	for _, other := range x.who[1:] {
		id, err := x.s.CreateDirect(t.Context(), x.who[0], other.User)
		if err != nil {
			t.Fatal(err)
		}
		x.rooms = append(x.rooms, id)
	}
	x.said = make([][]saying, len(x.rooms))
	for round := 1; x.faults+x.cuts < faults || x.cuts < faults/10; round++ {
		x.talk()
		x.days(1 + x.rng.IntN(5))
		if x.share = 0; x.rng.IntN(3) > 0 {
			x.share = 0.3
		}
		if x.rng.IntN(2) == 0 {
			x.cutAt.Store(x.at.Load() + 1 + int64(x.rng.IntN(400)))
		}
		x.settle()
		x.share = 0
		x.cutAt.Store(0)
		if round%8 == 0 {
			x.check()
			x.verify()
		}
	}
	x.share = 0
	x.cutAt.Store(0)
	for range 12 {
		x.days(1)
		x.settle()
	}
	for r := range x.rooms {
		for i := range x.said[r] {
			if m := &x.said[r][i]; strings.HasSuffix(m.body, erasedText) && !m.deleted {
				x.delete(r, float64(i)/float64(len(x.said[r])))
			}
		}
	}
	for range 12 {
		x.days(1)
		x.settle()
	}
	x.check()
	x.verify()
	x.gone()
	a := x.s.Engine().Stats().Archive
	if a.Segments < 3 || x.cuts < faults/10 {
		t.Errorf("%d power cuts, %+v", x.cuts, a)
	}
	t.Logf("%d faults of the archive, %d power cuts, %d messages, %d segments away; nothing was lost", x.faults, x.cuts, x.total, a.Segments)
	if err := x.s.Close(); err != nil {
		t.Error(err)
	}
}

// gone looks for what was deleted in the archive and in all files.
func (x *tiersTest) gone() {
	x.Helper()
	s := verify.Search{Text: []byte(erasedText)}
	for info, err := range x.store.List(x.Context(), "") {
		if err == nil {
			err = s.File(x.Context(), info.Name, archived{x.store, info.Name}, info.Size)
		}
		if err != nil {
			x.Fatal(err)
		}
	}
	for _, folder := range []string{"wal", "segments", "rest", "pages", "catalogue"} {
		for _, path := range files(x.T, x.disk, folder, "") {
			b := read(x, x.disk, path)
			if err := s.File(x.Context(), path, inMemory(b), int64(len(b))); err != nil {
				x.Fatal(err)
			}
		}
	}
	if len(s.Found) > 0 || s.Files < 5 {
		x.Errorf("of %d files %v have what was deleted", s.Files, s.Found)
	}
}
