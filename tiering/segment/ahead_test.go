package segment

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/directio"
)

// badByte fails the reads that include an offset.
type badByte struct {
	source
	at int64
}

func (f badByte) ReadAt(b []byte, off int64) error {
	if off <= f.at && f.at < off+int64(len(b)) {
		return errors.New("bad sector")
	}
	return f.source.ReadAt(b, off)
}

// The files are on a real disk, and long enough for the buffers of directio.Pair on both sides.
func TestMergeReadsAhead(t *testing.T) {
	rng, dir := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	run := testRun{Run: Run{First: 1}}
	for _, large := range []int{carryMax / 2, carryMax, 3 * carryMax, scanSize - carryMax, scanSize + 1, 1} {
		for range 500 {
			run.add(rng, 4000)
		}
		run.add(rng, large)
	}
	want := testSegment{runs: []testRun{run}}
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	if info := write(t, vfs.Default, from, 1, 1, want, WriterOptions{}); info.Size < directio.LongFile+2*scanSize {
		t.Fatalf("the input has only %d bytes", info.Size)
	}
	if err := mergeFiles(vfs.Default, to, 1, 1, WriterOptions{}, MergeOptions{Concurrency: 2}, from); err != nil {
		t.Fatal(err)
	}
	r, err := Open(vfs.Default, to)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	got, err := readAll(r)
	if err := errors.Join(err, differ(got, want)); err != nil {
		t.Fatal(err)
	}

	merge := func(pace func(int) error) error {
		w, err := Create(vfs.NewMem(), "to", 1, 1, WriterOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return errors.Join(Merge(w, []*Reader{r}, MergeOptions{Concurrency: 2, Pace: pace}), w.Abort())
	}
	stop, reading := errors.New("stop"), false
	err = merge(func(n int) error {
		if reading {
			return stop
		}
		reading = n == scanSize-carryMax
		return nil
	})
	if !errors.Is(err, stop) {
		t.Errorf("a merge that is stopped during a read: %v", err)
	}
	r.file = badByte{r.file, 3 * scanSize}
	err = merge(nil)
	if _, ok := errors.AsType[*ReadError](err); !ok {
		t.Errorf("a merge of an unreadable input: %v", err)
	}
}
