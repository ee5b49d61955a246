package segment

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// countingFS counts reads of the files it opens.
type countingFS struct {
	vfs.FS
	reads, bytes int
}

type countingFile struct {
	vfs.File
	fs *countingFS
}

func (fs *countingFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	return countingFile{f, fs}, err
}

func (f countingFile) ReadAt(b []byte, off int64) (int, error) {
	f.fs.reads++
	f.fs.bytes += len(b)
	return f.File.ReadAt(b, off)
}

// What is asked of a disk is what is promised: a row is one sector, neighbours
// come together, and what is not there costs nothing.
func TestReads(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var s testSegment
	for n := range 2000 {
		s.rows = append(s.rows, RowEntry{Key{0, conversation(n)}, randomBytes(rng, 250)})
	}
	long := testRun{Run: Run{First: 1, Conversation: conversation(7)}}
	for range 2000 {
		long.add(rng, 200)
	}
	s.runs = []testRun{long}
	fs := &countingFS{FS: vfs.NewMem()}
	write(t, fs, "s", 1, 1, s, WriterOptions{})
	r, err := Open(fs, "s")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	count := func(what string, reads, bytes int, f func() error) {
		t.Helper()
		fs.reads, fs.bytes = 0, 0
		if err := f(); err != nil {
			t.Fatal(what, err)
		}
		if fs.reads > reads || fs.bytes > bytes {
			t.Errorf("%s: %d reads of %d bytes, want at most %d of %d", what, fs.reads, fs.bytes, reads, bytes)
		}
	}
	count("a row", 1, sector, func() error {
		_, ok, err := r.Row(0, conversation(1234), nil)
		if !ok {
			t.Error("no row")
		}
		return err
	})
	count("no row", 0, 0, func() error {
		_, _, err := r.Row(9, conversation(3), nil)
		return err
	})
	var keys []Key
	for _, row := range s.rows {
		keys = append(keys, row.Key)
	}
	all := int(r.blocks) - headerSize
	count("all rows", all/rowReadMax+2, all+sector, func() error {
		return r.Rows(keys, func(int, []byte) error { return nil })
	})
	count("the last 50", 2, 3*blockTarget, func() error {
		got, err := messages(r, 0, conversation(7), parley.SeqRange{From: 1951, To: 2000})
		if len(got) != 50 {
			t.Errorf("%d messages", len(got))
		}
		return err
	})
	count("a scan", int(r.info.Size)/scanSize+3, int(r.info.Size)+2*sector, func() error {
		_, err := readAll(r)
		return err
	})
}

// A disk that fails at any operation gives an error, and no segment.
func TestFailingDisk(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 1))
	s := small(rng)
	for n := int32(0); ; n++ {
		mem := vfs.NewMem()
		broken, left := errors.New("broken"), n
		fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(errorfs.Op) error {
			if left--; left == -1 {
				return broken
			}
			return nil
		}))
		info, err := tryWrite(fs, s)
		if err == nil {
			if n < 3 || info.Messages != 9 {
				t.Errorf("%+v after %d operations", info, n)
			}
			break
		}
		if !errors.Is(err, broken) {
			t.Fatalf("operation %d: %v", n, err)
		}
	}
}

func tryWrite(fs vfs.FS, s testSegment) (Info, error) {
	w, err := Create(fs, "s", 1, 1, WriterOptions{})
	if err != nil {
		return Info{}, err
	}
	for _, r := range s.rows {
		err = errors.Join(err, w.Row(r.Partition, r.Conversation, r.Image))
	}
	for _, r := range s.runs {
		err = errors.Join(err, w.Run(r.Run))
		for _, m := range r.messages {
			err = errors.Join(err, w.Add(m))
		}
	}
	if err != nil {
		return Info{}, errors.Join(err, w.Abort())
	}
	return w.Finish()
}

// What Finish returned for survives a power cut, once its name does.
func TestFinishIsDurable(t *testing.T) {
	strict.Test(t)
	rng := rand.New(rand.NewPCG(3, 1))
	s := medium(rng)
	fs := vfs.NewCrashableMem()
	write(t, fs, "s", 1, 1, s, WriterOptions{})
	dir, err := fs.OpenDir("")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
		t.Fatal(err)
	}
	r, err := Open(fs.CrashClone(vfs.CrashCloneCfg{}), "s")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	got, err := readAll(r)
	if err == nil {
		err = differ(got, s)
	}
	if err != nil {
		t.Error(err)
	}
}

// A message costs no allocation, whether written or read.
func TestNoAllocations(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 1))
	run := testRun{Run: Run{First: 1}}
	for range 20_000 {
		run.add(rng, 100)
	}
	for _, o := range both {
		fs := vfs.NewMem()
		w, err := Create(fs, "s", 1, 1, o)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Run(run.Run); err != nil {
			t.Fatal(err)
		}
		allocations := testing.AllocsPerRun(1, func() {
			for i := range run.messages[:10_000] {
				if err := w.add(&run.messages[i]); err != nil {
					t.Fatal(err)
				}
			}
		})
		if allocations > 200 { // blocks of the file in memory are made as it grows
			t.Errorf("%+v: %v allocations for 10,000 messages written", o, allocations)
		}
		if _, err := w.Finish(); err != nil {
			t.Fatal(err)
		}
		r, err := Open(fs, "s")
		if err != nil {
			t.Fatal(err)
		}
		allocations = testing.AllocsPerRun(1, func() {
			for _, err := range r.Messages(0, parley.ConversationID{}, parley.SeqRange{From: 1, To: 10_000}) {
				if err != nil {
					t.Fatal(err)
				}
			}
		})
		if allocations > 1000 { // under the race detector pools forget on purpose
			t.Errorf("%+v: %v allocations for 10,000 messages read", o, allocations)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}
