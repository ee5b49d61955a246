package engine

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

type erasingInReserve struct{ erasing }

func (erasingInReserve) UsesReserve(c *Command, _ bool) bool { return c.Kind == eraseKind }

// segmentDisk is a disk on which only segments take space. It records the least that was seen free.
type segmentDisk struct {
	vfs.FS
	size, least atomic.Int64
}

func (d *segmentDisk) used() (bytes int64) {
	dir := d.PathJoin(testDir, segmentsDir)
	names, _ := d.List(dir)
	for _, name := range names {
		if info, err := d.Stat(d.PathJoin(dir, name)); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

func (d *segmentDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free := max(d.size.Load()-d.used(), 0)
	d.least.Store(min(d.least.Load(), free))
	return vfs.DiskUsage{AvailBytes: uint64(free), TotalBytes: uint64(d.size.Load())}, nil //nolint:gosec // not negative
}

// leave resizes the disk, and waits until the engine has seen that.
func (d *segmentDisk) leave(free int64) {
	d.size.Store(d.used() + free)
	d.least.Store(free)
	time.Sleep(2 * time.Second)
}

const (
	reclaimReserve  = 40 << 20
	reclaimFloor    = 28 << 20 // a head, and half of the reserve for the catalogue
	reclaimMessages = 600
)

// openWithSegment returns a store with one segment of 6 MB.
func openWithSegment(t *testing.T) (*Engine, *segmentDisk) {
	d := &segmentDisk{FS: vfs.NewMem()}
	d.size.Store(1 << 30)
	e := open(t, d, testDir, erasingInReserve{}, Options{ReserveBytes: reclaimReserve, HeadSize: 8 << 20})
	for n := range parley.Number(reclaimMessages) {
		send(t, e, room(1), born(1, 1), n+1, strings.Repeat("x", 10_000))
	}
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	return e, d
}

func TestOnlyDeletionsUseTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, d := openWithSegment(t)
		defer closeEngine(t, e)
		deletion, message := eraseCommand(e, room(1), parley.SeqRange{From: 1, To: 1}), PlainAppend(e, room(2), born(1, 1), 1, nil)
		for _, c := range []struct {
			name string
			free int64
			cmds []Command
			want error
		}{
			{"a deletion at the floor", reclaimFloor, []Command{deletion}, parley.DiskFull},
			{"a message", reclaimReserve - 1, []Command{message}, parley.DiskFull},
			{"a message beside a deletion", reclaimReserve - 1, []Command{deletion, message}, parley.DiskFull},
			{"a deletion above the floor", reclaimFloor + 1, []Command{deletion}, nil},
		} {
			d.leave(c.free)
			if _, err := e.AppendWait(t.Context(), c.cmds...); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", c.name, err, c.want)
			}
		}
	})
}

func TestDeletionsOnAFullDiskGiveSpaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, d := openWithSegment(t)
		defer closeEngine(t, e)
		const wait = 6 * reclaimTicks * time.Second
		d.leave(reclaimFloor + 2<<20)

		// The rest of the segment does not fit, so the rewrite gives up, and is not tried again until something changes.
		erase(t, e, room(1), 1, 1)
		time.Sleep(wait)
		if s, least := e.Stats(), d.least.Load(); s.Merges != 0 || least > reclaimFloor || least < reclaimFloor-2<<20 {
			t.Fatalf("%d segments were rewritten, and at least %d bytes were free", s.Merges, least)
		}
		d.leave(reclaimFloor + 2<<20)
		time.Sleep(wait)
		if least := d.least.Load(); least < reclaimFloor+2<<20 {
			t.Errorf("the rewrite was tried again, and left %d bytes", least)
		}

		d.leave(reclaimReserve - 4<<20)
		erase(t, e, room(1), 2, reclaimMessages-1)
		time.Sleep(wait)
		if r := send(t, e, room(1), born(1, 1), reclaimMessages+1, "again"); r.Seq != reclaimMessages+1 {
			t.Errorf("after the deletion: %+v", r)
		}
		all, err := readAll(t, e, room(1), 1)
		if err != nil || len(all) != reclaimMessages+1 || len(PlainBody(all[reclaimMessages-1])) != 10_000 {
			t.Errorf("%d messages are left: %v", len(all), err)
		}
	})
}

func TestSteadyDeletionsOnAFullDiskMakeFewSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, d := openWithSegment(t)
		defer closeEngine(t, e)
		d.leave(reclaimFloor + 2<<20)
		before := e.Stats().Flushes
		for seq := range parley.Seq(180) {
			erase(t, e, room(1), seq+1, seq+1)
			time.Sleep(reclaimTicks * time.Second)
		}
		if flushes := e.Stats().Flushes - before; flushes < 15 || flushes > 45 {
			t.Errorf("%d flushes in half an hour, want about 35", flushes)
		}
	})
}

func TestLargeDeletionsOnATightDiskGiveSpaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, d := openWithSegment(t)
		defer closeEngine(t, e)
		const wait = 6 * reclaimTicks * time.Second
		d.leave(reclaimReserve + 1<<20)
		before := d.used()
		erase(t, e, room(1), 1, 1)
		time.Sleep(wait)
		if least := d.least.Load(); least < reclaimReserve || d.used() < before {
			t.Errorf("one deletion has led to a rewrite, which left %d bytes", least)
		}
		erase(t, e, room(1), 2, reclaimMessages/2)
		time.Sleep(wait)
		if used := d.used(); used > before*6/10 {
			t.Errorf("%d of %d bytes are still used", used, before)
		}
	})
}

func TestRewriteIsTriedAgainWhenSpaceIsFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, d := openWithSegment(t)
		defer closeEngine(t, e)
		const wait = 6 * reclaimTicks * time.Second
		d.leave(reclaimFloor + 1<<20)
		before := d.used()
		erase(t, e, room(1), 1, reclaimMessages/4)
		time.Sleep(wait)
		if d.used() < before {
			t.Fatal("a rewrite has gone below the floor")
		}
		d.leave(reclaimReserve + 1<<20)
		time.Sleep(wait)
		if used := d.used(); used > before*8/10 {
			t.Errorf("%d of %d bytes are still used", used, before)
		}
	})
}
