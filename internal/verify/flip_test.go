package verify_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wal"
)

// TestEveryFlippedBit flips a bit of a byte of every file of a small store, byte
// after byte: the judge names the file, or whatever can be read is as it was. In
// its short form it takes one byte of many; PARLEY_FLIPS=1 takes all.
func TestEveryFlippedBit(t *testing.T) {
	stride, ofLog := 61, 397
	if os.Getenv("PARLEY_FLIPS") == "1" {
		stride, ofLog = 1, 1
	}
	x := newSmall(t)
	want, err := x.everything(x.copy())
	if err != nil {
		t.Fatal(err)
	}
	if said := judge(x.copy()); said != "" {
		t.Fatal(said)
	}
	var flips []flip
	total := 0
	for _, path := range x.files(t) {
		size, step := len(read(t, x.disk, path)), stride
		if strings.HasSuffix(path, ".wal") {
			step = ofLog
		}
		total += size
		for at := size % step; at < size; at += step {
			flips = append(flips, flip{path, at})
		}
	}
	var named, equal atomic.Int64
	each(flips, func(f flip) {
		fs := x.copy()
		file(t, fs, f.path, func(b []byte) []byte { b[f.at] ^= 1 << (f.at % 8); return b })
		if said := judgeAll(fs); said != "" {
			named.Add(1)
			if !strings.Contains(said, nameOf(f.path)) {
				t.Errorf("byte %d of %s: named as %q", f.at, f.path, said)
			}
			return
		}
		equal.Add(1)
		if got, err := x.everything(fs); err != nil || !bytes.Equal(got, want) {
			t.Errorf("byte %d of %s: nothing is named, and what is read is another: %v", f.at, f.path, err)
		}
	})
	t.Logf("%d of %d bytes in %d files (%s): %d named, %d without a difference", len(flips), total, len(x.files(t)), x.inUse(t), named.Load(), equal.Load())
}

type flip struct {
	path string
	at   int
}

// each calls f for all flips, on as many goroutines as there are cores.
func each(flips []flip, f func(flip)) {
	var next atomic.Int64
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(flips)); i = next.Add(1) - 1 {
				f(flips[i])
			}
		})
	}
	wg.Wait()
}

// newSmall is the smallest store that has everything: two segments, rows, lists,
// and records behind the cut, as a power cut leaves it.
func newSmall(t testing.TB) *sound {
	t.Helper()
	disk := vfs.NewCrashableMem()
	s, err := chat.Open(disk, dir, smallOptions())
	if err != nil {
		t.Fatal(err)
	}
	x := &sound{}
	for i := range 2 {
		l, err := s.Login(t.Context(), parley.DefaultTenant, fmt.Sprint("user-", i), chat.Device{})
		if err != nil {
			t.Fatal(err)
		}
		x.users = append(x.users, l)
	}
	insist(t, func() (err error) {
		x.direct, err = s.CreateDirect(t.Context(), x.users[0].Identity, x.users[1].User)
		return err
	})
	insist(t, func() (err error) {
		x.group, err = s.CreateGroup(t.Context(), x.users[0].Identity, "group", []parley.UserID{x.users[1].User})
		return err
	})
	for n := range parley.Number(3) {
		x.talk(t, s, n+1, n+1)
		if n == 0 {
			x.amend(t, s)
		}
		if n < 2 {
			if err := s.Engine().Checkpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	x.disk = disk.CrashClone(vfs.CrashCloneCfg{})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return x
}

// amend makes one companion of each kind.
func (x *sound) amend(t testing.TB, s *chat.Service) {
	t.Helper()
	ctx, ann, bob := t.Context(), x.users[0].Identity, x.users[1].Identity
	for _, do := range []func() error{
		func() (err error) { x.channel, err = s.CreateChannel(ctx, ann, "channel"); return err },
		func() error { return s.Add(ctx, ann, x.channel, bob.User) },
		func() error { return s.Edit(ctx, ann, x.group, 2, []byte("edited")) },
		func() error { return s.Delete(ctx, ann, x.group, 3) },
		func() error { return s.Hide(ctx, bob, x.group, parley.SeqRange{From: 1, To: 1}) },
	} {
		insist(t, do)
	}
}

func smallOptions() chat.Options {
	return chat.Options{BodyMax: 1000, Engine: engine.Options{
		Partitions: 1, HeadSize: 1, HeadsMax: 2, Logger: slog.New(slog.DiscardHandler),
	}}
}

// files are all of the store's, those of Pebble too.
func (x *sound) files(t testing.TB) (paths []string) {
	for _, folder := range []string{"", "wal", "segments", "catalogue"} {
		for _, path := range files(t, x.disk, folder, "") {
			if st, err := x.disk.Stat(path); err != nil || !st.IsDir() && st.Size() > 0 {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// inUse tells how large the store is without what no frame of its log has reached.
func (x *sound) inUse(t testing.TB) string {
	frames, rest := int64(0), 0
	if _, err := wal.Inspect(x.disk, x.disk.PathJoin(dir, "wal"), nil, func(r wal.FileReport) { frames += r.End }); err != nil {
		t.Fatal(err)
	}
	for _, path := range x.files(t) {
		if !strings.HasSuffix(path, ".wal") {
			rest += len(read(t, x.disk, path))
		}
	}
	return fmt.Sprintf("in use: %d of the log, %d of all others", frames, rest)
}

// nameOf is how a flaw names a file: the catalogue as one, for it is Pebble's.
func nameOf(path string) string {
	if strings.Contains(path, "catalogue") {
		return "catalogue"
	}
	return path[strings.LastIndexByte(path, '/')+1:]
}

// judgeAll is judge, with what looks like the torn end of the log.
func judgeAll(fs vfs.FS) string {
	r, err := verify.Folder(fs, dir, nil)
	if err != nil {
		return err.Error()
	}
	return strings.Join(r.Flaws, "\n") + r.Torn
}

// everything is what can be read of a store: the state with all rows, every
// message, and the users' lists.
func (x *sound) everything(fs vfs.FS) (all []byte, err error) {
	e, err := engine.Open(fs, dir, &chat.Machine{}, smallOptions().Engine)
	if err != nil {
		return nil, err
	}
	defer func() {
		if failed := e.Close(); err == nil {
			err = failed
		}
	}()
	sum := sha256.New()
	state, err := e.Hash()
	if err != nil {
		return nil, err
	}
	sum.Write(state[:])
	for _, c := range []parley.ConversationID{x.direct, x.group, companion('a', x.group, [16]byte{})} {
		for m, err := range e.Read(context.Background(), 0, c, parley.SeqRange{From: 1, To: 1 << 30}) {
			if err != nil {
				return nil, err
			}
			sum.Write(binary.LittleEndian.AppendUint64(nil, uint64(m.Seq)))
			sum.Write(binary.LittleEndian.AppendUint64(nil, uint64(m.Ordinal)))
			sum.Write(engine.AppendRecord(nil, &m.Command))
		}
	}
	for _, u := range x.users {
		if err := x.list(e, u, sum); err != nil {
			return nil, err
		}
	}
	return sum.Sum(nil), nil
}

func (x *sound) list(e *engine.Engine, u chat.Login, to io.Writer) error {
	list, err := e.Conversations(context.Background(), u.User)
	if err != nil {
		return err
	}
	slices.SortFunc(list, func(a, b engine.Listed) int { return bytes.Compare(a.Conversation[:], b.Conversation[:]) })
	_, err = fmt.Fprintln(to, list)
	return err
}
