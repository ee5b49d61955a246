package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/segment"
)

// someRoom is the id of a conversation as the server would make it.
func someRoom(n int) (c parley.ConversationID) {
	binary.LittleEndian.PutUint64(c[:], uint64(n)*0x9e3779b97f4a7c15)
	binary.LittleEndian.PutUint64(c[8:], uint64(n)*0xff51afd7ed558ccd)
	return c
}

// Conversations that are not in memory get their own rows, many at the same time,
// whichever segment they stand in; memory stays within its bound.
func TestManyLoads(t *testing.T) {
	const rooms, memory = 1200, 40 << 10
	for _, disk := range []string{"memory", "disk"} {
		t.Run(disk, func(t *testing.T) {
			fs, dir := vfs.FS(vfs.NewMem()), testDir
			if disk == "disk" {
				fs, dir = vfs.Default, t.TempDir()
			}
			o := Options{Partitions: 16, HeadSize: 128 << 10, RowMemory: memory}
			for round := range parley.Number(3) {
				e := open(t, fs, dir, Plain{}, o)
				var wg sync.WaitGroup
				for w := range 8 {
					wg.Go(func() { manyRooms(t, e, w, 8, rooms, round+1) })
				}
				wg.Wait()
				// Batches that are admitted together can exceed the bound until their rows are flushed.
				if err := e.Checkpoint(t.Context()); err != nil {
					t.Error(err)
				}
				if s := e.Stats(); s.RowBytes > 2*memory || round > 0 && (s.Loads < rooms || s.Evicted == 0) {
					t.Errorf("round %d: %+v", round, s)
				}
				closeEngine(t, e)
				if t.Failed() {
					return // later rounds would send nothing, which would look like lost messages
				}
			}
			e := open(t, fs, dir, Plain{}, o)
			defer closeEngine(t, e)
			for n := 0; n < rooms; n += 7 {
				if got, want := bodies(t, e, someRoom(n)), fmt.Sprintf("%d-1 %d-2 %d-3", n, n, n); got != want {
					t.Fatalf("room %d: %q, want %q", n, got, want)
				}
			}
		})
	}
}

// manyRooms sends the message of a number to every stride-th room, to many rooms
// in one batch.
func manyRooms(t *testing.T, e *Engine, from, stride, rooms int, number parley.Number) {
	defer strict.Check(t)
	var due []int
	for n := from; n < rooms; n += stride {
		due = append(due, n)
	}
	for len(due) > 0 && !t.Failed() {
		now := due[:min(len(due), 100)]
		due = due[len(now):]
		var cmds []Command
		for _, n := range now {
			cmds = append(cmds, PlainAppend(e, someRoom(n), born(1, uint32(n)), number, fmt.Appendf(nil, "%d-%d", n, number)))
		}
		results, err := e.AppendWait(t.Context(), cmds...)
		if errors.Is(err, parley.Overloaded) {
			time.Sleep(time.Millisecond)
			due = append(due, now...)
			continue
		}
		if err != nil {
			t.Error(err)
			return
		}
		for i, r := range results {
			switch {
			case r.Code == parley.Overloaded:
				due = append(due, now[i])
			case r.Code != parley.OK || r.Seq != parley.Seq(number):
				t.Errorf("room %d, number %d: %+v", now[i], number, r)
			}
		}
	}
}

// A damaged block of rows refuses the commands that need one of them, and names its
// place to who looks; what was loaded together with them is there, and once the block
// is whole again so are they.
func TestDamagedRows(t *testing.T) {
	const rooms = 500
	for _, disk := range []string{"memory", "disk"} {
		t.Run(disk, func(t *testing.T) {
			fs, dir := vfs.FS(vfs.NewMem()), testDir
			if disk == "disk" {
				fs, dir = vfs.Default, t.TempDir()
			}
			e := open(t, fs, dir, Plain{}, Options{HeadSize: 1 << 20})
			manyRooms(t, e, 0, 1, rooms, 1)
			closeEngine(t, e)
			path := e.segmentPath(1, 1)
			flip := func() { damageMessages(t, fs, path) } // rows, of which there are many here
			flip()
			e = open(t, fs, dir, Plain{}, Options{HeadSize: 1 << 20})
			defer closeEngine(t, e)
			refused := sendToAll(t, e, rooms, 2)
			if len(refused) == 0 || len(refused) > rooms/2 || e.Stats().LoadErrors != uint64(len(refused)) {
				t.Fatalf("%d rooms of %d refused, %d errors", len(refused), rooms, e.Stats().LoadErrors)
			}
			c := someRoom(refused[0])
			err := e.Look(t.Context(), e.Partition(parley.DefaultTenant, c), c, func(*View, *Conversation) { t.Error("shown") })
			if where, ok := errors.AsType[*segment.CorruptError](err); !ok || where.Offset != damagedBlock || where.File != segment.FileName(1, 1) {
				t.Errorf("look: %v", err)
			}
			flip()
			for _, n := range refused {
				if r := send(t, e, someRoom(n), born(1, uint32(n)), 2, "later"); r.Seq != 2 {
					t.Errorf("room %d, once it can be read: %+v", n, r)
				}
			}
		})
	}
}

// sendToAll appends the message of a number to each room, in one batch, and returns
// those that were refused since their rows cannot be had.
func sendToAll(t *testing.T, e *Engine, rooms int, number parley.Number) (refused []int) {
	t.Helper()
	var cmds []Command
	for n := range rooms {
		cmds = append(cmds, PlainAppend(e, someRoom(n), born(1, uint32(n)), number, nil))
	}
	results, err := e.AppendWait(t.Context(), cmds...)
	if err != nil {
		t.Fatal(err)
	}
	for n, r := range results {
		switch {
		case r.Code == parley.Unavailable:
			refused = append(refused, n)
		case r.Code != parley.OK || r.Seq != parley.Seq(number):
			t.Errorf("room %d: %+v", n, r)
		}
	}
	return refused
}
