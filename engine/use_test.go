package engine

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

// use calls a method of an Engine. late is what it answers after Close: nil where it tells only what it knows without
// the store.
type use struct {
	method string
	late   error
	call   func(ctx context.Context, e *Engine) error
}

// uses are of all methods but Close.
var uses = []use{
	{"Admits", nil, func(_ context.Context, e *Engine) error { return e.Admits(PlainAppend(e, room(1), 1, 2, nil)) }},
	{"Agenda", ErrClosed, func(ctx context.Context, e *Engine) error { _, err := e.Agenda(ctx, 1, 1); return err }},
	{"Append", ErrClosed, func(_ context.Context, e *Engine) error {
		return e.Append(&Batch{Commands: []Command{PlainAppend(e, room(1), 1, 2, nil)}, Done: func(*Batch) {}})
	}},
	{"AppendWait", ErrClosed, func(ctx context.Context, e *Engine) error {
		_, err := e.AppendWait(ctx, PlainAppend(e, room(1), 1, 2, nil))
		return err
	}},
	{"Away", ErrClosed, func(ctx context.Context, e *Engine) error {
		_, err := e.Away(ctx, e.Partition(0, room(0)), room(0), 1)
		return err
	}},
	{"Checkpoint", ErrClosed, func(ctx context.Context, e *Engine) error { return e.Checkpoint(ctx) }},
	{"Common", ErrClosed, func(ctx context.Context, e *Engine) error {
		_, err := e.Common(ctx, parley.UserID{1}, parley.UserID{2}, 10)
		return err
	}},
	{"Conversations", ErrClosed, func(ctx context.Context, e *Engine) error {
		_, err := e.Conversations(ctx, parley.UserID{1})
		return err
	}},
	{"Err", ErrClosed, func(_ context.Context, e *Engine) error { return e.Err() }},
	{"Floor", nil, func(_ context.Context, e *Engine) error { e.Floor(); return nil }},
	{"FreeRowMemory", nil, func(_ context.Context, e *Engine) error {
		e.FreeRowMemory()
		return nil
	}},
	{"Hash", ErrClosed, func(_ context.Context, e *Engine) error { _, err := e.Hash(); return err }},
	{"Health", nil, func(_ context.Context, e *Engine) error { e.Health(); return nil }},
	{"Incarnation", nil, func(_ context.Context, e *Engine) error { e.Incarnation(); return nil }},
	{"KeepSummary", nil, func(_ context.Context, e *Engine) error { e.KeepSummary(parley.UserID{2}, []byte("two")); return nil }},
	{"KeepRows", nil, func(_ context.Context, e *Engine) error {
		e.KeepRows(e.Partition(0, room(0)), []parley.ConversationID{room(0)})()
		return nil
	}},
	{"Leaving", ErrClosed, func(_ context.Context, e *Engine) error { _, err := e.Leaving(); return err }},
	{"LogGone", nil, func(_ context.Context, e *Engine) error { e.LogGone(); return nil }},
	{"Look", ErrClosed, func(ctx context.Context, e *Engine) error {
		return e.Look(ctx, e.Partition(0, room(0)), room(0), func(*View, *Conversation) {})
	}},
	{"Partition", nil, func(_ context.Context, e *Engine) error { e.Partition(0, room(0)); return nil }},
	{"Partitions", nil, func(_ context.Context, e *Engine) error { e.Partitions(); return nil }},
	{"Read", ErrClosed, func(ctx context.Context, e *Engine) error {
		return through(e.Read(ctx, e.Partition(0, room(0)), room(0), parley.SeqRange{From: 1, To: 9}))
	}},
	{"Rows", ErrClosed, func(ctx context.Context, e *Engine) error { return through(e.Rows(ctx)) }},
	{"Settle", ErrClosed, func(ctx context.Context, e *Engine) error { return e.Settle(ctx) }},
	{"Snapshot", ErrClosed, func(ctx context.Context, e *Engine) error {
		_, err := e.Snapshot(ctx, fmt.Sprint("snapshot", snapshots.Add(1)))
		return err
	}},
	{"Stats", nil, func(_ context.Context, e *Engine) error { e.Stats(); return nil }},
	{"Step", nil, func(_ context.Context, e *Engine) error { e.Step(PieceFlush); return nil }},
	{"Summary", ErrClosed, func(_ context.Context, e *Engine) error { _, err := e.Summary(parley.UserID{1}); return err }},
	{"Tiers", nil, func(_ context.Context, e *Engine) error { e.Tiers(); return nil }},
	{"Timing", nil, func(_ context.Context, e *Engine) error { e.Timing(0, 1); return nil }},
	{"View", nil, func(_ context.Context, e *Engine) error {
		e.View(e.Partition(0, room(0)), func(v *View) { v.Conversation(room(0)) })
		return nil
	}},
	{"Wait", nil, func(ctx context.Context, e *Engine) error {
		done := make(chan struct{})
		close(done)
		return e.Wait(ctx, done)
	}},
}

var snapshots atomic.Int64 // each has a folder of its own

// through is the error with which an iteration ends, if it does.
func through[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		if err != nil {
			return err
		}
	}
	return nil
}

func TestUseAfterClose(t *testing.T) {
	fs := vfs.NewMem()
	fill(t, fs, testDir, 4)
	e := open(t, fs, testDir, Plain{}, Options{})
	closeEngine(t, e)
	if err := e.Close(); err != nil {
		t.Errorf("second close: %v", err)
	}
	for _, u := range uses {
		if err := u.call(t.Context(), e); !errors.Is(err, u.late) {
			t.Errorf("%s: %v, want %v", u.method, err, u.late)
		}
	}
	all := reflect.TypeFor[*Engine]()
	for i := range all.NumMethod() {
		name := all.Method(i).Name
		if name != "Close" && !slices.ContainsFunc(uses, func(u use) bool { return u.method == name }) {
			t.Errorf("nobody has tried %s", name)
		}
	}
}

// Whoever comes while the engine closes is answered as before, or as after it.
func TestUseWhileClosing(t *testing.T) {
	fs := vfs.NewMem()
	fill(t, fs, testDir, 4)
	for _, u := range uses {
		for range 3 {
			e := open(t, fs, testDir, Plain{}, Options{})
			closed := make(chan struct{})
			var others sync.WaitGroup
			for range 2 {
				others.Go(func() {
					for ; ; runtime.Gosched() {
						late := isClosed(closed)
						err := u.call(t.Context(), e)
						if !late && (err == nil || errors.Is(err, parley.Overloaded)) {
							continue
						}
						if !errors.Is(err, u.late) {
							t.Errorf("%s: %v, want %v", u.method, err, u.late)
						}
						return
					}
				})
			}
			time.Sleep(time.Millisecond)
			closeEngine(t, e)
			close(closed)
			others.Wait()
		}
	}
}

func TestStepAfterClose(t *testing.T) {
	e := byHand(t, vfs.NewMem(), 1, Options{ScrubEvery: time.Hour})
	send(t, e, room(1), 1, 1, "x")
	closeEngine(t, e)
	for p := PieceLog; p <= PieceScrub; p++ {
		if e.Step(p) {
			t.Errorf("piece %d was done", p)
		}
	}
}

// An engine that failed closes with more rows in memory than there may be. Nobody looks for some to evict then.
func TestAppendAfterCloseWithFullMemory(t *testing.T) {
	e := byHand(t, vfs.NewMem(), 1, Options{RowMemory: 3000})
	var all []Command
	for n := range 200 {
		all = append(all, PlainAppend(e, room(n), 1, 1, nil))
	}
	if _, err := e.AppendWait(t.Context(), all...); err != nil {
		t.Fatal(err)
	}
	e.fail(errors.New("the disk is gone"))
	if err := e.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("close: %v", err)
	}
	if _, err := e.AppendWait(t.Context(), all[0]); !errors.Is(err, ErrClosed) {
		t.Errorf("append: %v, want ErrClosed", err)
	}
}
