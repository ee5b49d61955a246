package logs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wal"
)

func everyCallFails(ctx context.Context, t *testing.T, s *Store, log string, want error) {
	t.Helper()
	for call, err := range map[string]error{
		"Append":       errOf(s.Append(ctx, log, nil)),
		"AppendIf":     errOf(s.AppendIf(ctx, log, 0, nil)),
		"AppendBatch":  errOf(s.AppendBatch(ctx, []Entry{{Log: log}})),
		"Last":         errOf(s.Last(ctx, log)),
		"Read":         errOf(collect(s.Read(ctx, log, Oldest))),
		"ReadBackward": errOf(collect(s.ReadBackward(ctx, log, Newest))),
		"Follow":       errOf(collect(s.Follow(ctx, log, Oldest))),
		"Trim":         s.Trim(ctx, log, 1),
		"Delete":       s.Delete(ctx, log),
	} {
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", call, err, want)
		}
	}
}

func TestBadCalls(t *testing.T) {
	s, ctx := inMemory(t), t.Context()
	results, err := s.AppendBatch(ctx, []Entry{
		{Log: "log", Data: []byte("a")},
		{Log: "log", Data: make([]byte, MaxRecordSize+1)},
		{Log: ""},
		{Log: "log", IfLast: new(uint64(0))},
		{Log: "other", IfLast: new(uint64(1))},
		{Log: "log", Data: []byte("b")},
	})
	is(t, err, ErrTooLarge)
	for i, want := range []Result{{1, nil}, {0, ErrTooLarge}, {0, ErrInvalidName}, {0, ErrConflict}, {0, ErrConflict}, {2, nil}} {
		is(t, results[i].Err, want.Err)
		equal(t, results[i].Seq, want.Seq)
	}
	everyCallFails(ctx, t, s, "", ErrInvalidName)
	everyCallFails(ctx, t, s, strings.Repeat("n", MaxNameSize+1), ErrInvalidName)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	everyCallFails(cancelled, t, s, "log", context.Canceled)
	equal(t, text(s.Read(ctx, "log", Oldest)), "1a 2b")
	equal(t, len(names(t, s)), 1)

	is(t, s.Close(), nil)
	everyCallFails(ctx, t, s, "log", ErrClosed)
	is(t, errOf(collect(s.List(ctx))), ErrClosed)
	is(t, errOf(s.Backup(ctx, t.TempDir())), ErrClosed)
}

func TestAFailedConditionalEntryFailsTheLaterOnes(t *testing.T) {
	strict.Test(t)
	fs, ctx := vfs.NewCrashableMem(), t.Context()
	s := openOn(t, fs, "data", quiet(Options{}))
	chain := func(log, data string, n uint64) (entries []Entry) {
		for i := range n {
			entries = append(entries, Entry{Log: log, Data: []byte(data), IfLast: new(i)})
		}
		return entries
	}
	add(t, s, "plain", "a a")
	must(s.AppendBatch(ctx, chain("chained", "a", 2)))
	for _, log := range []string{"plain", "chained"} {
		results, err := s.AppendBatch(ctx, chain(log, "stale", 4))
		is(t, err, ErrConflict)
		for _, r := range results {
			is(t, r.Err, ErrConflict)
		}
		equal(t, text(s.Read(ctx, log, Oldest)), "1a 2a")
		replayed := openOn(t, fs.CrashClone(vfs.CrashCloneCfg{}), "data", quiet(Options{}))
		equal(t, text(replayed.Read(ctx, log, Oldest)), "1a 2a")
	}
	is(t, s.Close(), nil)
	equal(t, strings.Join(names(t, openOn(t, fs, "data", quiet(Options{}))), " "), "chained plain")
}

func TestADamagedCatalogue(t *testing.T) {
	for _, damage := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 0) }} {
		dir := t.TempDir()
		s := openOn(t, vfs.Default, dir, tiny(Options{}))
		add(t, s, "log", "a")
		is(t, s.Close(), nil)
		for _, path := range must(filepath.Glob(filepath.Join(dir, "catalogue", "MANIFEST-*"))) {
			is(t, damage(path), nil)
		}
		is(t, errOf(open(vfs.Default, dir, tiny(Options{}))), ErrCorrupt)
	}
}

func TestAdviceForADamagedWAL(t *testing.T) {
	err := translate(&wal.CorruptError{})
	is(t, err, ErrCorrupt)
	says(t, err, "restore from a backup")
	equal(t, strings.Contains(err.Error(), "parley verify"), false)
}

func TestBadOptions(t *testing.T) {
	for _, o := range []Options{
		{EraseWithin: 60}, {WarmAfter: -day}, {ColdAfter: day}, {WriteBufferSize: 1 << 20}, {WriteBufferSize: 1<<30 + 1}, {CacheSize: 64},
		{ColdLocation: t.TempDir(), ColdAfter: day, WarmAfter: 2 * day}, {ColdLocation: "unknown://"},
		{ColdKeep: day}, {ColdLocation: t.TempDir(), ColdKeep: -day},
	} {
		is(t, errOf(Open(t.TempDir(), &o)), ErrInvalidOptions)
	}
}

func TestNamesWithOneHashShareNoLog(t *testing.T) {
	strict.Test(t)
	s, ctx := inMemory(t), t.Context()
	s.machine.id = func([]byte) parley.ConversationID { return parley.ConversationID{1} }
	add(t, s, "first", "a")
	is(t, errOf(s.Append(ctx, "second", nil)), ErrInvalidName)
	is(t, s.Delete(ctx, "second"), ErrInvalidName)
	equal(t, text(s.Read(ctx, "second", Oldest)), "")
	equal(t, text(s.Read(ctx, "first", Oldest)), "1a")
}

func TestCloseDuringAppendsLeavesNoOutcomeUnknown(t *testing.T) {
	strict.Test(t)
	fs := vfs.NewMem()
	s := openOn(t, fs, "data", tiny(Options{}))
	var stored atomic.Uint64
	var group sync.WaitGroup
	for range 64 {
		group.Go(func() {
			for {
				if _, err := s.Append(t.Context(), "log", make([]byte, 4000)); err != nil {
					if !errors.Is(err, ErrClosed) {
						t.Error(err)
					}
					return
				}
				stored.Add(1)
			}
		})
	}
	testenv.Eventually(t, "some appends", func() bool { return stored.Load() > 200 })
	is(t, s.Close(), nil)
	group.Wait()
	equal(t, must(openOn(t, fs, "data", tiny(Options{})).Last(t.Context(), "log")), stored.Load())
}

func TestAFullDisk(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		disk, ctx := &simdisk.Mount{Root: simdisk.NewSectors()}, t.Context()
		s := openOn(t, disk, "/data", tiny(Options{}))
		add(t, s, "log", "a")
		disk.Do(func() { disk.Full = true })
		stored := 0
		var err error
		for ; err == nil; stored++ {
			_, err = s.Append(ctx, "log", make([]byte, 4000))
		}
		is(t, err, ErrDiskFull)
		equal(t, len(must(collect(s.Read(ctx, "log", Oldest)))), stored)
		disk.Do(func() { disk.Full = false })
		time.Sleep(time.Minute)
		must(s.AppendIf(ctx, "log", uint64(stored), nil))
	})
}

func TestAFailedWrite(t *testing.T) {
	var broken atomic.Bool
	disk := &simdisk.Mount{Root: simdisk.NewSectors(), Fault: func(simdisk.Op, string, func()) error {
		if broken.Load() {
			return syscall.EIO
		}
		return nil
	}}
	s, ctx := openOn(t, disk, "/data", tiny(Options{})), t.Context()
	add(t, s, "log", "a")
	broken.Store(true)
	is(t, errOf(s.Append(ctx, "log", nil)), ErrFailed)
	is(t, errOf(collect(s.Follow(ctx, "log", Oldest))), ErrFailed)
	is(t, s.Close(), ErrFailed)
	broken.Store(false)
	equal(t, text(openOn(t, disk, "/data", tiny(Options{})).Read(ctx, "log", Oldest)), "1a")
}

func TestASecondProcess(t *testing.T) {
	if dir := os.Getenv("LOGS_TEST_OPEN_DIR"); dir != "" {
		is(t, errOf(Open(dir, nil)), ErrLocked)
		return
	}
	dir := t.TempDir()
	s := openOn(t, vfs.Default, dir, tiny(Options{}))
	is(t, errOf(Open(dir, nil)), ErrLocked)
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "LOGS_TEST_OPEN_DIR="+dir)
	if out, err := child.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	add(t, s, "log", "a")
}

func TestOtherKindsOfStore(t *testing.T) {
	for _, other := range []engine.Machine{&rules.Machine{}, engine.Plain{}} {
		fs, o := vfs.NewCrashableMem(), tiny(Options{})
		is(t, must(engine.Open(fs, "theirs", other, o)).Close(), nil)
		is(t, errOf(open(fs, "theirs", o)), ErrNotStore)
		is(t, must(engine.Open(fs, "theirs", other, o)).Close(), nil)

		add(t, openOn(t, fs, "ours", o), "log", "a")
		crashed := fs.CrashClone(vfs.CrashCloneCfg{}) // the record is only in the write-ahead log
		is(t, errOf(engine.Open(crashed, "ours", other, o)), engine.ErrOtherMachine)
		equal(t, text(openOn(t, crashed, "ours", o).Read(t.Context(), "log", Oldest)), "1a")
	}
	node := t.TempDir() // a cluster node need not have a store at its top level
	is(t, os.WriteFile(filepath.Join(node, "cluster.json"), nil, 0o600), nil)
	is(t, errOf(Open(node, nil)), ErrNotStore)
	equal(t, len(must(os.ReadDir(node))), 1)
	is(t, errOf(Open("", nil)), ErrNotStore)
}
