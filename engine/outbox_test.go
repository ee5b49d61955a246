package engine

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wal"
)

// emitter emits the body of each message that it stores.
type emitter struct{ Plain }

func (m emitter) Apply(tx *Tx, c *Command) Result {
	r := m.Plain.Apply(tx, c)
	if r.Code == parley.OK && !r.Repeat {
		tx.Emit(c.Body[plainHeaderSize:])
	}
	return r
}

// emitMany appends the messages numbered from..to to each of ten conversations.
func emitMany(t *testing.T, e *Engine, from, to int) {
	t.Helper()
	var cmds []Command
	for n := from; n <= to; n++ {
		for c := range 10 {
			cmds = append(cmds, PlainAppend(e, parley.ConversationID{byte(c + 1)}, 1, parley.Number(n), fmt.Appendf(nil, "%60d/%d", n, c)))
		}
	}
	for some := range slices.Chunk(cmds, 100) {
		if _, err := e.AppendWait(t.Context(), some...); err != nil {
			t.Fatal(err)
		}
	}
}

func eventsAfter(e *Engine, after wal.LSN) (all []string, lsns []wal.LSN, err error) {
	err = OutboxOf(e).Read(after, func(ev *Event) bool {
		all, lsns = append(all, fmt.Sprintf("%d %d %d %s", ev.LSN, ev.Partition, ev.Time, ev.Body)), append(lsns, ev.LSN)
		return true
	})
	return all, lsns, err
}

func checkpointOutbox(t *testing.T, e *Engine) {
	t.Helper()
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestOutboxSurvivesRestarts(t *testing.T) {
	strict.Test(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4)) // several replayers
	fs := vfs.NewCrashableMem()
	e := open(t, fs, testDir, emitter{}, Options{HeadSize: 1 << 20})
	emitMany(t, e, 1, 200)
	checkpointOutbox(t, e)
	emitMany(t, e, 195, 300) // six repeats, which emit nothing
	want, lsns, err := eventsAfter(e, 0)
	if err != nil || len(want) != 3000 || !slices.IsSorted(lsns) || OutboxOf(e).Last() != lsns[2999] {
		t.Fatalf("%d events, sorted %v: %v", len(want), slices.IsSorted(lsns), err)
	}
	for i := 0; i < len(lsns); i += 97 {
		if got, _, err := eventsAfter(e, lsns[i]); err != nil || !slices.Equal(got, want[i+1:]) {
			t.Fatalf("after event %d: %d events: %v", i, len(got), err)
		}
	}
	cut := fs.CrashClone(vfs.CrashCloneCfg{})
	if _, err := e.Snapshot(t.Context(), "snapshot"); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, e)
	for _, c := range []struct {
		name, dir string
		fs        vfs.FS
	}{{"power failure", testDir, cut}, {"snapshot", "snapshot", fs}, {"restart", testDir, fs}} {
		e := open(t, c.fs, c.dir, emitter{}, Options{HeadSize: 1 << 20})
		if got, _, err := eventsAfter(e, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %d events that differ from the first %d: %v", c.name, len(got), len(want), err)
		}
		closeEngine(t, e)
	}
}

func TestOutboxTrim(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, fs, testDir, emitter{}, Options{HeadSize: 1 << 20})
	for n := range 3 {
		emitMany(t, e, n+1, n+1)
		checkpointOutbox(t, e)
	}
	want, lsns, _ := eventsAfter(e, 0)
	if err := OutboxOf(e).Trim(lsns[15]); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, e)
	e = open(t, fs, testDir, emitter{}, Options{HeadSize: 1 << 20})
	defer closeEngine(t, e)
	_, _, err := eventsAfter(e, lsns[8])
	if missing, ok := errors.AsType[*MissingEventsError](err); !ok || missing.Through != lsns[9] || missing.Damage != nil {
		t.Errorf("reading a trimmed event: %v", err)
	}
	if got, _, err := eventsAfter(e, lsns[9]); err != nil || !slices.Equal(got, want[10:]) {
		t.Errorf("after the trimmed file: %d events: %v", len(got), err)
	}
	if names, _ := fs.List(fs.PathJoin(testDir, eventsDir)); len(names) != 2 {
		t.Errorf("files after the trim: %v", names)
	}
}

func TestOutboxSkipsDamage(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, fs, testDir, emitter{}, Options{HeadSize: 1 << 20})
	defer closeEngine(t, e)
	emitMany(t, e, 1, 200)
	checkpointOutbox(t, e)
	want, lsns, _ := eventsAfter(e, 0)
	path := e.outbox.path(&e.outbox.files[0])
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte("damage"), 2*eventBlockSize+100)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	before, _, err := eventsAfter(e, 0)
	missing, ok := errors.AsType[*MissingEventsError](err)
	if !ok || !errors.Is(err, ErrCorrupt) || len(before) == 0 || !slices.Equal(before, want[:len(before)]) {
		t.Fatalf("%d events before the damage: %v", len(before), err)
	}
	rest, _, err := eventsAfter(e, missing.Through)
	if lost := len(want) - len(before) - len(rest); err != nil || lost > len(before)/2+1 || !slices.Equal(rest, want[len(want)-len(rest):]) {
		t.Errorf("%d events were lost with one block: %v", lost, err)
	}
	if err := fs.Remove(path); err != nil {
		t.Fatal(err)
	}
	_, _, err = eventsAfter(e, 0)
	if missing, ok := errors.AsType[*MissingEventsError](err); !ok || missing.Through != lsns[len(lsns)-1] || missing.Damage == nil {
		t.Errorf("reading a deleted file: %v", err)
	}
}

func TestOutboxWakesReaders(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, emitter{}, Options{})
	defer closeEngine(t, e)
	changed := OutboxOf(e).Changed(0)
	if isClosed(changed) {
		t.Fatal("an empty outbox reports a change")
	}
	emitMany(t, e, 1, 1)
	if !isClosed(changed) || !isClosed(OutboxOf(e).Changed(0)) || isClosed(OutboxOf(e).Changed(OutboxOf(e).Last())) {
		t.Error("Changed does not follow the newest event")
	}
}
