package segment

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/directio"
)

// openDiverged opens a segment whose bytes on the disk and in the page cache can differ. The kernel keeps those of one
// file the same, so each descriptor gets its own.
func openDiverged(t *testing.T, disk, cached []byte) *Reader {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	noError(t, errors.Join(os.WriteFile(path, disk, 0o600), os.WriteFile(path+".cached", cached, 0o600)))
	r, err := OpenWith(vfs.Default, path, ReaderOptions{Cache: NewBlockCache(16 << 20)})
	noError(t, err)
	t.Cleanup(func() { noError(t, r.Close()) })
	if !r.file.(*directio.Reader).IsDirect() {
		t.Skip("the temporary directory has no direct I/O")
	}
	noError(t, r.cached.Close())
	r.cached = directio.OpenCached(path + ".cached")
	return r
}

func findImage(r *Reader, k Key) (image []byte, err error) {
	f := NewFinder(vfs.Default, 4, 2)
	defer f.Close()
	f.Ask(r, k, 0)
	f.Run(func(_ int, found []byte, _ bool, failed error) { image, err = bytes.Clone(found), failed })
	return image, err
}

// goodAndBad encodes a segment, and a copy with a flipped bit in the first row block and the first message block.
func goodAndBad(t *testing.T, s testSegment, o WriterOptions) (good, bad []byte) {
	good = encode(t, 1, s, o)
	r, err := openBytes(t, good)
	noError(t, err)
	bad = bytes.Clone(good)
	bad[headerSize+100] ^= 1
	bad[r.blockOffset(1)-1] ^= 1
	return good, bad
}

func TestDamageBehindGoodCachedCopy(t *testing.T) {
	s := manyRuns(60, 10)
	good, bad := goodAndBad(t, s, WriterOptions{})
	r := openDiverged(t, bad, good)
	noError(t, readsBack(r, s.runs[0]))
	if image, err := findImage(r, s.rows[0].Key); err != nil || !bytes.Equal(image, s.rows[0].Image) {
		t.Errorf("the cached row is %q: %v", image, err)
	}

	damaged := 0
	v := r.Verification(func(_ Block, err error) {
		if err != nil {
			damaged++
		}
	})
	for more := true; more; {
		_, more = v.Next()
	}
	if damaged != 2 {
		t.Errorf("verification found %d damaged blocks, want 2", damaged)
	}
	if _, _, err := r.Row(0, conversation(0), nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("reading a row as recovery does: %v", err)
	}
	w, err := Create(vfs.NewMem(), "s", 1, 1, WriterOptions{})
	noError(t, err)
	if err := Merge(w, []*Reader{r}, MergeOptions{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("merge: %v", err)
	}
	noError(t, w.Abort())
	if copied, err := io.ReadAll(io.NewSectionReader(r, 0, r.info.Size)); err != nil || !bytes.Equal(copied, bad) {
		t.Errorf("a copy differs from the disk: %v", err)
	}
}

func TestDamagedCachedBlock(t *testing.T) {
	s := manyRuns(60, 10)
	for _, o := range both {
		good, bad := goodAndBad(t, s, o)
		r := openDiverged(t, good, bad)
		for range 3 { // into a pooled block, then for the block cache
			if got, err := messages(r, 0, conversation(0), parley.SeqRange{From: 1, To: 99}); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%d messages: %v", len(got), err)
			}
			if image, known := r.CachedRow(s.rows[0].Key, make([]byte, sector)); known || image != nil {
				t.Errorf("the cached row is %q", image)
			}
			if image, err := findImage(r, s.rows[0].Key); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the row is %q: %v", image, err)
			}
			noError(t, readsBack(r, s.runs[59]))
		}
	}
}

func TestBlockIsCachedAtSecondMiss(t *testing.T) {
	file := encode(t, 1, manyRuns(1, 10), WriterOptions{})
	r := openDiverged(t, file, file)
	for _, want := range []CacheStats{{Misses: 1}, {Misses: 2, Blocks: 1}, {Misses: 2, Blocks: 1, Hits: 1}} {
		_, _, err := r.Run(0, conversation(0))
		noError(t, err)
		got := r.cache.Stats()
		got.Bytes = 0
		if got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

func TestLargeBatchBypassesCachedRows(t *testing.T) {
	s := manyRuns(60, 10)
	good, bad := goodAndBad(t, s, WriterOptions{})
	r, f := openDiverged(t, good, bad), NewFinder(vfs.Default, directBatchMin, 2)
	defer f.Close()
	for n := range directBatchMin {
		f.Ask(r, s.rows[n].Key, n)
	}
	f.Run(func(n int, image []byte, _ bool, err error) {
		if err != nil || !bytes.Equal(image, s.rows[n].Image) {
			t.Errorf("row %d is %q: %v", n, image, err)
		}
	})
}
