package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// byHand is an engine without goroutines, whose randomness follows from a seed.
func byHand(t *testing.T, fs vfs.FS, seed byte, opts Options) *Engine {
	t.Helper()
	opts.Manual = true
	opts.Random = rand.NewChaCha8([32]byte{seed})
	return open(t, fs, testDir, Plain{}, opts)
}

// told appends a message whose result nobody waits for.
func told(t *testing.T, e *Engine, c parley.ConversationID, n parley.Number, body string, done func(*Batch)) {
	t.Helper()
	b := &Batch{Commands: []Command{PlainAppend(e, c, born(1, 1), n, []byte(body))}, Done: done}
	if err := e.Append(b); err != nil {
		t.Fatal(err)
	}
}

// Nothing happens in manual mode but by Step, a piece at a time, and what each
// piece is for happens with it.
func TestStep(t *testing.T) {
	fs := vfs.NewMem()
	e := byHand(t, fs, 1, Options{})
	done := 0
	told(t, e, room(1), 1, "a", func(*Batch) { done++ })
	for _, step := range []struct {
		piece  Piece
		worked bool
		done   int
	}{{PieceApply, false, 0}, {PieceLoad, false, 0}, {PieceFlush, false, 0}, {PieceMerge, false, 0}, {PieceLog, true, 0}, {PieceFlush, false, 0}, {PieceApply, true, 1}, {PieceApply, false, 1}} {
		if worked := e.Step(step.piece); worked != step.worked || done != step.done {
			t.Errorf("piece %d: worked %v, %d done; want %+v", step.piece, worked, done, step)
		}
	}
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s := e.Stats(); s.Flushes != 1 || e.Step(PieceFlush) {
		t.Errorf("%d flushes, want one and no more to do", s.Flushes)
	}
	closeEngine(t, e)

	// A row on the disk: the command waits for the piece that brings it.
	e = byHand(t, fs, 2, Options{})
	told(t, e, room(1), 2, "b", func(*Batch) { done++ })
	if e.Step(PieceApply) || !e.Step(PieceLoad) || e.Step(PieceLoad) || !e.Step(PieceLog) || !e.Step(PieceApply) || done != 2 {
		t.Errorf("%d done, want the row brought, then the rest", done)
	}
	if got := bodies(t, e, room(1)); got != "a b" {
		t.Errorf("read %q", got)
	}
	closeEngine(t, e)
	if e := open(t, fs, testDir, Plain{}, Options{}); e.Step(PieceLog) {
		t.Error("a step outside manual mode")
	} else {
		closeEngine(t, e)
	}
}

// The same calls give the same results and the same state, through restarts,
// merges, loads and evictions; and every message is there in order.
func TestManualIsDeterministic(t *testing.T) {
	testenv.SkipSlow(t)
	run := func(seed uint64) (string, [32]byte) {
		fs := vfs.NewMem()
		rng := rand.New(rand.NewPCG(seed, 7))
		var trace strings.Builder
		var sum Stats
		next := make(map[int]parley.Number)
		acked := make(map[int]int)
		clock := time.Unix(1_700_000_000, 0)
		now := func() time.Time { clock = clock.Add(time.Millisecond); return clock }
		var state [32]byte
		for life := range byte(3) {
			e := byHand(t, fs, life, Options{HeadRowsMax: 4, RowMemory: 4_000, Now: now, ScrubEvery: time.Second})
			for range 1500 {
				if rng.IntN(3) == 0 {
					n := rng.IntN(40)
					number := next[n] + 1
					b := &Batch{Commands: []Command{PlainAppend(e, room(n), born(1, 1), number, fmt.Appendf(nil, "%d", number))}}
					b.Done = func(b *Batch) {
						r := b.Results[0]
						fmt.Fprintf(&trace, "%d/%d: %v %v %v\n", n, number, r.Code, r.Seq, r.Time)
						if r.Code == parley.OK {
							acked[n]++
						} else {
							next[n] = min(next[n], number-1) // it goes on from there
						}
					}
					next[n] = number
					if err := e.Append(b); err != nil {
						fmt.Fprintf(&trace, "%d/%d: %v\n", n, number, err)
						next[n] = number - 1
					}
					continue
				}
				p := Piece(rng.IntN(Pieces + 1)) // PieceScrub too
				fmt.Fprintf(&trace, "step %d: %v\n", p, e.Step(p))
			}
			if err := e.stepUntil(func() bool { return e.batches.Load() == 0 }); err != nil {
				t.Fatal(err)
			}
			if err := e.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
			for n := range 40 {
				if got := len(strings.Fields(bodies(t, e, room(n)))); got != acked[n] || got != int(next[n]) {
					t.Fatalf(strict.Marker+"conversation %d has %d messages; %d were acknowledged, %d taken", n, got, acked[n], next[n])
				}
			}
			s := e.Stats()
			if s.Damaged > 0 {
				t.Fatalf("seed %d: the scrubber finds damage where there is none", seed)
			}
			sum.ScrubbedBytes += s.ScrubbedBytes
			sum.Flushes, sum.Merges, sum.Loads, sum.Evicted = sum.Flushes+s.Flushes, sum.Merges+s.Merges, sum.Loads+s.Loads, sum.Evicted+s.Evicted
			state = stateHash(e)
			closeEngine(t, e)
		}
		if sum.Flushes == 0 || sum.Merges == 0 || sum.Loads == 0 || sum.Evicted == 0 || sum.ScrubbedBytes == 0 {
			t.Errorf("seed %d did not reach everything: %+v", seed, sum)
		}
		return trace.String(), state
	}
	for seed := range uint64(4) {
		once, state := run(seed)
		again, same := run(seed)
		if once != again || state != same {
			t.Errorf("seed %d went two ways", seed)
		}
	}
}

// On a full disk a flush is tried again with each step, nobody waits for ever, and
// nothing is lost when there is room.
func TestStepWithoutRoom(t *testing.T) {
	full := false
	e := byHand(t, hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if full && op.Kind == errorfs.OpCreate && inFolder(op, segmentsDir) {
			return syscall.ENOSPC
		}
		return nil
	}), 1, Options{})
	send(t, e, room(1), born(1, 1), 1, "a")
	full = true
	if err := e.Checkpoint(t.Context()); !errors.Is(err, errStalled) {
		t.Errorf("checkpoint on a full disk: %v", err)
	}
	if e.Step(PieceFlush) {
		t.Error("flushed where there is no room")
	}
	if _, err := e.AppendWait(t.Context(), PlainAppend(e, room(1), born(1, 1), 2, nil)); !errors.Is(err, parley.DiskFull) {
		t.Errorf("append on a full disk: %v", err)
	}
	full = false
	if !e.Step(PieceFlush) {
		t.Error("there is room again, and nothing is flushed")
	}
	send(t, e, room(1), born(1, 1), 2, "b")
	if got := bodies(t, e, room(1)); got != "a b" {
		t.Errorf("read %q", got)
	}
	closeEngine(t, e)
}
