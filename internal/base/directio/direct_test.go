package directio

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// disks are both kinds of file system, with a folder in each.
func disks(t *testing.T) map[string]vfs.FS {
	return map[string]vfs.FS{filepath.Join(t.TempDir(), "f"): vfs.Default, "f": vfs.NewMem()}
}

func noise(rng *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

// Whatever the sizes of writes and reads, and wherever they end, what is read is
// what was written.
func TestWriteRead(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for path, disk := range disks(t) {
		for _, size := range []int{0, 1, 4095, 4096, 4097, bufferSize - 1, bufferSize, bufferSize + 1, 5*bufferSize + 77} {
			want := noise(rng, size)
			w, err := Create(disk, path)
			if err != nil {
				t.Fatal(err)
			}
			for at := 0; at < size; {
				n := min(1+rng.IntN(300_000), size-at)
				if k, err := w.Write(want[at : at+n]); k != n || err != nil {
					t.Fatal(k, err)
				}
				if at += n; w.Offset() != int64(at) {
					t.Fatalf("offset %d, want %d", w.Offset(), at)
				}
			}
			if err := w.Finish(); err != nil {
				t.Fatal(err)
			}
			r, err := Open(disk, path)
			if err != nil {
				t.Fatal(err)
			}
			if r.Size() != int64(size) {
				t.Errorf("%d bytes, want %d", r.Size(), size)
			}
			check(t, rng, r, want)
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

func check(t *testing.T, rng *rand.Rand, r *Reader, want []byte) {
	t.Helper()
	size := len(want)
	read := func(b []byte, at int) {
		t.Helper()
		if err := r.ReadAt(b, int64(at)); err != nil || !bytes.Equal(b, want[at:at+len(b)]) {
			t.Errorf("%d bytes at %d of %d, aligned %v: %v", len(b), at, size, aligned(b, int64(at)), err)
		}
	}
	read(make([]byte, size), 0)
	read(Buffer(size), 0)
	for range 50 {
		at := rng.IntN(size + 1)
		read(make([]byte, rng.IntN(min(size-at, 100_000)+1)), at)
		read(Buffer(min(Align, (size-at)&^(Align-1))), at&^(Align-1))
	}
	for _, at := range []int64{int64(size), -1, int64(size) + 10_000} {
		if err := r.ReadAt(make([]byte, 1), at); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a byte at %d of %d: %v", at, size, err)
		}
	}
}

// A file is made in the place of another: who has that open keeps it.
func TestCreateLeavesOpenFiles(t *testing.T) {
	for path, disk := range disks(t) {
		for n, text := range []string{"first", "second"} {
			w, err := Create(disk, path)
			if err != nil {
				t.Fatal(err)
			}
			_, err = w.Write([]byte(text))
			if err := errors.Join(err, w.Finish()); err != nil {
				t.Fatal(err)
			}
			r, err := Open(disk, path)
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				b := make([]byte, len(text))
				if err := errors.Join(r.ReadAt(b, 0), r.Close()); err != nil || string(b) != text {
					t.Errorf("file %d is %q, %v", n, b, err)
				}
			}()
		}
	}
}

// Room ahead that was not used is given back.
func TestNoRoomIsKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	w, err := Create(vfs.Default, path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Write(make([]byte, 3*bufferSize+5))
	if err := errors.Join(err, w.Finish()); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	usage, ok := allocated(info)
	if ok && usage > 4*bufferSize {
		t.Errorf("%d bytes are taken by a file of %d", usage, info.Size())
	}
}

func TestMissing(t *testing.T) {
	for path, disk := range disks(t) {
		if _, err := Open(disk, path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("open: %v", err)
		}
	}
	if _, err := Create(vfs.Default, filepath.Join(t.TempDir(), "none", "f")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("create: %v", err)
	}
}

func TestAbort(t *testing.T) {
	for path, disk := range disks(t) {
		w, err := Create(disk, path)
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Write([]byte("x"))
		if err := errors.Join(err, w.Abort()); err != nil {
			t.Error(err)
		}
	}
}

var errDisk = errors.New("the disk is gone")

// failing is a file of which one write fails.
type failing struct {
	output
	writes, at int
}

func (f *failing) Write(b []byte) (int, error) {
	if f.writes++; f.writes == f.at {
		return 0, errDisk
	}
	return len(b), nil
}

func (*failing) Preallocate(int64, int64) error { return nil }
func (*failing) Close() error                   { return nil }

// A write that fails behind the caller's back is told before the file is finished.
func TestLateFailure(t *testing.T) {
	for at := 1; at <= 3; at++ {
		w := &Writer{file: &failing{at: at}, direct: true, buf: buffers.Get().(*[]byte)}
		_, err := w.Write(make([]byte, 2*bufferSize+5))
		if err == nil {
			err = w.Finish()
		} else if abort := w.Abort(); abort != nil {
			t.Error(abort)
		}
		if !errors.Is(err, errDisk) {
			t.Errorf("write %d failed: %v", at, err)
		}
	}
}
