package wal

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/test/strict"
)

// byHand is a log without goroutines, whose epochs follow from a seed.
func byHand(t *testing.T, fs vfs.FS, seed byte, opts Options) *Log {
	t.Helper()
	opts.Manual = true
	opts.Random = rand.NewChaCha8([32]byte{seed})
	return open(t, fs, opts)
}

// Nothing happens in manual mode but by Step: a frame at a time, then a file.
func TestStep(t *testing.T) {
	var got collected
	l := byHand(t, vfs.NewMem(), 1, Options{Commit: func(g Group) { _ = got.group(g) }})
	if loopsRunning() > 0 {
		t.Error("a goroutine was started")
	}
	if l.Rotate() {
		t.Error("a file was prepared unasked")
	}
	large := strings.Repeat("x", l.opts.BatchMax-recordHeaderSize)
	for range 2 { // two frames
		if _, err := l.Append(batch(large)); err != nil {
			t.Fatal(err)
		}
	}
	for step, want := range []struct {
		durable LSN
		rotates bool
		worked  bool
	}{{1, false, true}, {2, false, true}, {2, true, true}} {
		worked := l.Step()
		if worked != want.worked || l.Durable() != want.durable || len(got.records) != int(want.durable) || (l.next != nil) != want.rotates {
			t.Errorf("step %d: worked %v, durable to %d, %d committed, a next file %v; want %+v", step, worked, l.Durable(), len(got.records), l.next != nil, want)
		}
	}
	if l.Step() {
		t.Error("there was something left to do")
	}
	if last, err := l.AppendWait(t.Context(), batch("a")...); last != 3 || err != nil || l.Durable() != 3 {
		t.Errorf("%d, %v, durable to %d: want the wait to do the step", last, err, l.Durable())
	}
	if _, err := l.Append(batch("b")); err != nil {
		t.Fatal(err)
	}
	closeLog(t, l)
	if l.Durable() != 4 || l.Step() {
		t.Errorf("durable to %d after Close, which left work undone", l.Durable())
	}
}

// The same calls make the same folder, to the byte, through restarts.
func TestManualIsDeterministic(t *testing.T) {
	run := func(seed byte) folder {
		fs := vfs.NewMem()
		rng := rand.New(rand.NewPCG(7, 7))
		next, trimmed := LSN(1), LSN(0)
		for life := range byte(3) {
			l := byHand(t, fs, seed+life, Options{BatchMax: 3000, From: trimmed + 1})
			for range 60 {
				if _, err := l.Append(batch(bodies(next, next+3)...)); err == nil {
					next += 4
				}
				for range rng.IntN(3) {
					l.Step()
				}
				if rng.IntN(9) == 0 {
					l.Rotate()
					trimmed = l.Durable() / 2
					l.Trim(trimmed)
				}
			}
			closeLog(t, l)
		}
		return readFolder(t, fs)
	}
	once, again, other := run(1), run(1), run(2)
	if !once.equal(again) {
		t.Error("the same calls made two folders")
	}
	if once.equal(other) || !slices.Equal(once.names(), other.names()) {
		t.Error("other epochs should make the same files with other bytes")
	}
}

// A disk on which no file can be prepared does not keep a loop of steps busy, nor
// records from being committed.
func TestStepWithoutRoom(t *testing.T) {
	var sick atomic.Bool
	l := byHand(t, hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if sick.Load() && op.Kind == errorfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	}), 1, Options{})
	sick.Store(true)
	if l.Step() {
		t.Error("a file was prepared where none can be")
	}
	if _, err := l.Append(batch("a")); err != nil || !l.Step() || l.Step() || l.Durable() != 1 {
		t.Errorf("%v, durable to %d", err, l.Durable())
	}
	sick.Store(false)
	if !l.Step() || !l.Rotate() {
		t.Error("there is room again, and no file")
	}
}

// A failed write ends the steps and is told to who waits.
func TestStepFails(t *testing.T) {
	l := byHand(t, hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if writesFrame(op) {
			return syscall.EIO
		}
		return nil
	}), 1, Options{})
	if _, err := l.AppendWait(context.Background(), batch("a")...); !errors.Is(err, ErrFailed) {
		t.Errorf("%v, want ErrFailed", err)
	}
	if l.Step() {
		t.Error("a failed log goes on")
	}
	if err := l.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("close: %v, want ErrFailed", err)
	}
}

// Without randomness there is no epoch, and so no file.
func TestRandomFails(t *testing.T) {
	strict.Test(t)
	no := errors.New("no")
	if _, err := Open(vfs.NewMem(), testDir, small(Options{Random: iotest.ErrReader(no)})); !errors.Is(err, no) {
		t.Errorf("%v, want the reader's error", err)
	}
}
