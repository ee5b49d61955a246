package engine

import (
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/segment"
)

// scanAll returns every page of a scan, joined, and the number of calls.
func scanAll(t *testing.T, e *Engine, limit int, keep func([]byte) bool) (all []Position, calls int) {
	t.Helper()
	var after *Position
	for {
		found, next, err := Scan(t.Context(), e, after, limit, keep)
		if err != nil || len(found) > limit {
			t.Fatalf("found %d with a limit of %d: %v", len(found), limit, err)
		}
		all, calls, after = append(all, found...), calls+1, next
		if next == nil {
			return all, calls
		}
	}
}

func keepAll([]byte) bool { return true }

func comparePositions(a, b Position) int { return segment.Key(a).Compare(segment.Key(b)) }

// createRooms sends a message to each of the conversations from..to-1, and returns their sorted positions.
func createRooms(t *testing.T, e *Engine, from, to int, stream uint32) (all []Position) {
	t.Helper()
	var batch []Command
	for n := from; n < to; n++ {
		all = append(all, Position{e.Partition(parley.DefaultTenant, room(n)), room(n)})
		batch = append(batch, PlainAppend(e, room(n), born(1, stream), 1, nil))
		if len(batch) == 100 || n == to-1 {
			if _, err := e.AppendWait(t.Context(), batch...); err != nil {
				t.Fatal(err)
			}
			batch = nil
		}
	}
	slices.SortFunc(all, comparePositions)
	return all
}

func TestScanListsFlushedAndUnflushedRowsOnce(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, fs, testDir, Plain{}, Options{})
	if found, _ := scanAll(t, e, 1, keepAll); len(found) != 0 {
		t.Errorf("an empty store has %v", found)
	}
	createRooms(t, e, 0, 300, 1)
	closeEngine(t, e)
	e = open(t, fs, testDir, Plain{}, Options{HeadSize: 1 << 20})
	createRooms(t, e, 100, 350, 2)
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	createRooms(t, e, 320, 400, 3)
	var want []Position
	for n := range 400 {
		want = append(want, Position{e.Partition(parley.DefaultTenant, room(n)), room(n)})
	}
	slices.SortFunc(want, comparePositions)
	for _, limit := range []int{1, 7, 400, 1000} {
		if got, calls := scanAll(t, e, limit, keepAll); !slices.Equal(got, want) || calls != (400+limit-1)/limit {
			t.Errorf("limit %d: %d rows in %d calls", limit, len(got), calls)
		}
	}
	if _, _, err := Scan(t.Context(), e, nil, 0, keepAll); err == nil {
		t.Error("a limit of 0 was accepted")
	}
	closeEngine(t, e)
	if _, _, err := Scan(t.Context(), e, nil, 1, keepAll); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestScanLimitsItsWork(t *testing.T) {
	testenv.SkipSlow(t)
	fs, opts := vfs.NewMem(), Options{HeadSize: 4 << 20, Partitions: 2}
	e := open(t, fs, testDir, Plain{}, opts)
	want := createRooms(t, e, 0, 3*scanBudget, 1)
	for _, where := range []string{"memory", "segments"} {
		shown := 0
		got, calls := scanAll(t, e, 10, func([]byte) bool { shown++; return false })
		if len(got) != 0 || shown != len(want) || calls < 3 {
			t.Errorf("%s: found %d, examined %d of %d rows in %d calls", where, len(got), shown, len(want), calls)
		}
		got, _ = scanAll(t, e, 1<<30, keepAll)
		if !slices.Equal(got, want) {
			t.Errorf("%s: found %d of %d rows", where, len(got), len(want))
		}
		closeEngine(t, e)
		e = open(t, fs, testDir, Plain{}, opts)
	}
	closeEngine(t, e)
}

func TestScanDuringFlushesMergesAndEviction(t *testing.T) {
	strict.Test(t)
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{HeadSize: 1 << 20, RowMemory: 64 << 10})
	defer closeEngine(t, e)
	var want []Position
	for round := range 30 {
		want = append(want, createRooms(t, e, 40*round, 40*round+40, 1)...)
		slices.SortFunc(want, comparePositions)
		flushed := make(chan error)
		go func() { flushed <- e.Checkpoint(t.Context()) }()
		got, _ := scanAll(t, e, 100, keepAll)
		if err := <-flushed; err != nil || !slices.Equal(got, want) {
			t.Fatalf("round %d: found %d of %d rows: %v", round, len(got), len(want), err)
		}
	}
}
