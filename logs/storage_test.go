package logs

import (
	"bytes"
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestRemovedDataLeavesTheDiskInTime(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		disk, ctx := &simdisk.Mount{Root: simdisk.NewSectors()}, t.Context()
		o := tiny(Options{EraseWithin: time.Minute})
		o.MergeRaw = true // so that compression hides nothing
		s := openOn(t, disk, "/data", o)
		onDisk := func(word string) (found bool) {
			disk.Do(func() {
				disk.Root.Walk("/", func(_ string, f *simdisk.Inode) { found = found || bytes.Contains(f.Data, []byte(word)) })
			})
			return found
		}
		add(t, s, "trimmed", "secret-one public-two")
		is(t, s.engine.Checkpoint(ctx), nil)
		add(t, s, "deleted", "secret-three")
		next, stop := iter.Pull2(s.Follow(ctx, "trimmed", Oldest)) // a stalled reader must not keep the file
		defer stop()
		_, err, _ := next()
		is(t, err, nil)
		equal(t, onDisk("secret-one") && onDisk("secret-three"), true)

		is(t, s.Trim(ctx, "trimmed", 1), nil)
		is(t, s.Delete(ctx, "deleted"), nil)
		time.Sleep(time.Minute)
		equal(t, onDisk("secret"), false)
		equal(t, onDisk("public-two"), true)
		equal(t, text(s.Read(ctx, "trimmed", Oldest)), "2public-two")
		equal(t, must(s.Append(ctx, "deleted", nil)), 2)
	})
}

func TestRecordsMoveThroughTheTiers(t *testing.T) {
	strict.Test(t)
	testenv.Simulate(t, func(t *testing.T) {
		fs, ctx := vfs.NewMem(), t.Context()
		o := Options{WarmAfter: time.Minute, ColdAfter: 20 * time.Minute, ColdLocation: t.TempDir()}
		s := openOn(t, fs, "data", tiny(o))
		add(t, s, "log", strings.Repeat("a b c ", 100))
		want := text(s.Read(ctx, "log", Oldest))
		is(t, s.engine.Checkpoint(ctx), nil)
		for _, tier := range []engine.Tier{engine.Warm, engine.Cold} {
			time.Sleep(15 * time.Minute)
			if all := s.engine.Tiers(); !slices.ContainsFunc(all, func(x engine.Tiered) bool { return x.Tier == tier }) {
				t.Fatalf("nothing is %s: %+v", tier, all)
			}
			equal(t, text(s.Read(ctx, "log", Oldest)), want)
		}
		is(t, s.Close(), nil)
		is(t, errOf(open(fs, "data", tiny(Options{}))), ErrInvalidOptions)
		wrong := t.TempDir()
		s = openOn(t, fs, "data", tiny(Options{ColdLocation: wrong}))
		says(t, errOf(collect(s.Read(ctx, "log", Oldest))), "ColdLocation ("+wrong)
		is(t, s.Close(), nil)
		s = openOn(t, fs, "data", tiny(o))
		equal(t, text(s.Read(ctx, "log", Oldest)), want)
		equal(t, len(names(t, s)), 1)
	})
}

func TestRemovedDataLeavesTheColdTierInTime(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		ctx := t.Context()
		o := Options{EraseWithin: 10 * time.Minute, ColdAfter: time.Minute, ColdKeep: 20 * time.Minute, ColdLocation: t.TempDir()}
		s := openOn(t, vfs.NewMem(), "data", tiny(o))
		add(t, s, "log", strings.Repeat("a b c ", 100))
		is(t, s.engine.Checkpoint(ctx), nil)
		time.Sleep(15 * time.Minute)

		is(t, s.Trim(ctx, "log", 10), nil)
		time.Sleep(o.EraseWithin)
		replaced := must(s.engine.Leaving())
		equal(t, len(replaced), 1)
		time.Sleep(o.ColdKeep)
		for _, file := range must(collect(s.cold.List(ctx, ""))) {
			if _, ok := replaced[file.Name]; ok {
				t.Errorf("%s is still in the cold tier", file.Name)
			}
		}
		equal(t, len(must(collect(s.Read(ctx, "log", Oldest)))), 290)
	})
}

func TestShortDurationsInTheColdTier(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		ctx := t.Context()
		o := Options{EraseWithin: time.Second, ColdAfter: time.Second, ColdKeep: time.Second, ColdLocation: t.TempDir()}
		s := openOn(t, vfs.NewMem(), "data", tiny(o))
		add(t, s, "log", strings.Repeat("a b c ", 100))
		is(t, s.engine.Checkpoint(ctx), nil)
		time.Sleep(10 * time.Second)
		files := must(collect(s.cold.List(ctx, "")))
		equal(t, len(files), 1)
		is(t, s.Delete(ctx, "log"), nil)
		time.Sleep(10 * time.Second)
		for _, file := range must(collect(s.cold.List(ctx, ""))) {
			equal(t, file.Name == files[0].Name, false)
		}
	})
}

func TestBackupAndRestore(t *testing.T) {
	strict.Test(t)
	ctx, location := t.Context(), t.TempDir()
	s := openOn(t, vfs.Default, t.TempDir(), tiny(Options{}))
	is(t, Restore(ctx, location, "", t.TempDir()), ErrNoBackup)
	add(t, s, "log", "a")
	first := must(s.Backup(ctx, location))
	add(t, s, "log", "b")
	done := make(chan error, 1)
	go func() { done <- errOf(s.Backup(ctx, location)) }()
	for i := 0; i < 100 && len(done) == 0; i++ {
		add(t, s, "busy", "x")
	}
	is(t, <-done, nil)
	add(t, s, "log", "c")
	is(t, errOf(os.Stat(s.snapshotDir())), os.ErrNotExist)
	is(t, errOf(inMemory(t).Backup(ctx, location)), ErrInvalidOptions)
	is(t, Restore(ctx, location, "", s.dir), ErrNotEmpty)
	for id, want := range map[string]string{first: "1a", "": "1a 2b"} {
		dir := t.TempDir()
		is(t, Restore(ctx, location, id, dir), nil)
		equal(t, text(openOn(t, vfs.Default, dir, tiny(Options{})).Read(ctx, "log", Oldest)), want)
	}
}

func TestAnAppendHashesItsNameOnce(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := openOn(t, fs, "data", tiny(Options{}))
	var hashes atomic.Int64
	s.machine.id = func(name []byte) parley.ConversationID {
		hashes.Add(1)
		return hashName(name)
	}
	add(t, s, "log", "a b c d e")
	equal(t, hashes.Load(), 5)
	replayed := openOn(t, fs.CrashClone(vfs.CrashCloneCfg{}), "data", tiny(Options{}))
	equal(t, text(replayed.Read(t.Context(), "log", Oldest)), "1a 2b 3c 4d 5e")
}

func TestStoredBytes(t *testing.T) {
	s, ctx := inMemory(t), t.Context()
	got := fmt.Sprintf("id %x\n", [16]byte(hashName([]byte("abc"))))
	for _, c := range []command{
		{kindAppend, "abc", 0, []byte("hi"), 0}, {kindAppendIf, "abc", 1, []byte("hi"), 0},
		{kindTrim, "abc", 1, nil, 0}, {kindDelete, "abc", 0, nil, 0},
		{kindChainFirst, "abc", 2, []byte("hi"), 7}, {kindChainNext, "abc", 3, []byte("hi"), 8},
	} {
		must(s.writeOne(ctx, c))
		at := must(s.cursor(ctx, "abc"))
		is(t, s.engine.Look(ctx, at.partition, at.id, func(_ *engine.View, log *engine.Conversation) {
			got += fmt.Sprintf("kind %d version %d body %x row %x\n", c.kind, commandVersion, c.appendBody(nil), log.Row())
		}), nil)
	}
	equal(t, got, string(must(os.ReadFile("testdata/format-v1.golden"))))
}

func FuzzParseBody(f *testing.F) {
	for kind := range uint8(8) {
		f.Add(kind, []byte("\x03abc1234567812345678hi"))
		f.Add(kind, []byte("\x03abc12345678hi"))
		f.Add(kind, []byte("\x03ab"))
	}
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		c := &engine.Command{Kind: kind, Version: commandVersion, Body: body}
		if name, seq, data, ok := parseBody(c); ok {
			equal(t, string((&command{kind, string(name), seq, data, tagOf(c)}).appendBody(nil)), string(body))
		}
	})
}

func TestShortRunsLeaveFewSegments(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		fs := vfs.NewMem()
		for range 17 {
			s := openOn(t, fs, "data", tiny(Options{}))
			add(t, s, "log", "a")
			is(t, s.Close(), nil)
		}
		equal(t, len(must(fs.List("data/segments"))), 3)
	})
}
