package directio

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const testDepth = 32

// queues calls f for each way to read on a file system: through an io_uring where
// there is one, by goroutines, and by the caller's alone.
func queues(t *testing.T, disk vfs.FS, f func(t *testing.T, q *Queue)) {
	for _, way := range []struct {
		name  string
		width int
		ring  bool
	}{{"ring", 4, true}, {"goroutines", 4, false}, {"alone", 1, false}} {
		t.Run(way.name, func(t *testing.T) {
			q := NewQueue(disk, testDepth, way.width)
			defer q.Close()
			if !way.ring {
				q.Close()
			} else if !q.HasRing() {
				t.Skip("no io_uring here")
			}
			f(t, q)
		})
	}
}

// newFile makes a file of noise and opens it.
func newFile(t *testing.T, rng *rand.Rand, disk vfs.FS, path string, size int) (*Reader, []byte) {
	t.Helper()
	w, err := Create(disk, path)
	if err != nil {
		t.Fatal(err)
	}
	b := noise(rng, size)
	_, err = w.Write(b)
	if err := errors.Join(err, w.Finish()); err != nil {
		t.Fatal(err)
	}
	r, err := Open(disk, path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r, b
}

// Whatever is asked for together, of whichever files, each read is what it is alone:
// also at the end of a file, beyond it, and where there is no memory for all.
func TestQueue(t *testing.T) {
	for folder, disk := range disks(t) {
		queues(t, disk, func(t *testing.T, q *Queue) {
			rng := rand.New(rand.NewPCG(2, 1))
			var files []*Reader
			var bodies [][]byte
			for i, size := range []int{0, 1, Align, 10*Align + 1, 64*Align - 1, 300 * Align} {
				r, b := newFile(t, rng, disk, folder+string(rune('a'+i)), size)
				files, bodies = append(files, r), append(bodies, b)
			}
			for range 300 {
				var want [][]byte // nil: beyond the end
				for range rng.IntN(2 * testDepth) {
					f := rng.IntN(len(files))
					off, size := rng.IntN(len(bodies[f])/Align+2)*Align, Align<<max(0, rng.IntN(12)-8)
					if rng.IntN(10) == 0 {
						off, size = off+rng.IntN(Align), rng.IntN(3*Align)
					}
					q.Add(files[f], int64(off), size)
					if size == 0 {
						want = append(want, []byte{})
					} else if off+size <= len(bodies[f]) {
						want = append(want, bodies[f][off:off+size])
					} else {
						want = append(want, nil)
					}
				}
				next := 0
				q.Run(func(i int, b []byte, err error) {
					if i != next || want[i] == nil != errors.Is(err, io.ErrUnexpectedEOF) || want[i] != nil && (err != nil || !bytes.Equal(b, want[i])) {
						t.Errorf("read %d, at turn %d of %d: %d bytes, %v; want %d", i, next, len(want), len(b), err, len(want[i]))
					}
					next++
				})
				if next != len(want) {
					t.Errorf("%d reads of %d", next, len(want))
				}
			}
		})
	}
}

// One that fails, or whose file became shorter, says so alone.
func TestQueueErrors(t *testing.T) {
	queues(t, vfs.Default, func(t *testing.T, q *Queue) {
		rng := rand.New(rand.NewPCG(3, 1))
		dir := t.TempDir()
		good, body := newFile(t, rng, vfs.Default, filepath.Join(dir, "good"), 8*Align)
		short, _ := newFile(t, rng, vfs.Default, filepath.Join(dir, "short"), 8*Align)
		if err := os.Truncate(filepath.Join(dir, "short"), 2*Align); err != nil {
			t.Fatal(err)
		}
		f, err := os.OpenFile(filepath.Join(dir, "good"), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = f.Close() }()
		closed := &Reader{file: f, size: 8 * Align, direct: true} // not open for reading
		for i := range 8 {
			for _, r := range []*Reader{good, short, closed} {
				q.Add(r, int64(i*Align), Align)
			}
		}
		q.Run(func(i int, b []byte, err error) {
			at := i / 3
			switch i % 3 {
			case 0:
				if err != nil || !bytes.Equal(b, body[at*Align:][:Align]) {
					t.Errorf("block %d of the good file: %v", at, err)
				}
			case 1:
				if at < 2 && err != nil || at >= 2 && !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Errorf("block %d of a file of 2: %v", at, err)
				}
			case 2:
				if !errors.Is(err, syscall.EBADF) {
					t.Errorf("a file that cannot be read: %v", err)
				}
			}
		})
	})
}

// Signals interrupt the wait, and nothing else.
func TestQueueUnderSignals(t *testing.T) {
	queues(t, vfs.Default, func(t *testing.T, q *Queue) {
		rng := rand.New(rand.NewPCG(4, 1))
		r, body := newFile(t, rng, vfs.Default, filepath.Join(t.TempDir(), "f"), 100*Align)
		done := make(chan struct{})
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for {
				select {
				case <-done:
					return
				case <-time.After(20 * time.Microsecond):
					_ = syscall.Kill(syscall.Getpid(), syscall.SIGURG) // which Go sends itself, too
				}
			}
		}()
		for range 300 {
			var at [testDepth]int
			for i := range at {
				at[i] = rng.IntN(100) * Align
				q.Add(r, int64(at[i]), Align)
			}
			q.Run(func(i int, b []byte, err error) {
				if err != nil || !bytes.Equal(b, body[at[i]:][:Align]) {
					t.Errorf("block at %d: %v", at[i], err)
				}
			})
		}
		close(done)
		<-ended
	})
}

// Reading through an io_uring allocates nothing.
func TestQueueAllocates(t *testing.T) {
	q := NewQueue(vfs.Default, testDepth, 4)
	defer q.Close()
	if !q.HasRing() {
		t.Skip("no io_uring here")
	}
	r, _ := newFile(t, rand.New(rand.NewPCG(5, 1)), vfs.Default, filepath.Join(t.TempDir(), "f"), 100*Align)
	if n := testing.AllocsPerRun(100, func() {
		for i := range testDepth {
			q.Add(r, int64(i*Align), Align)
		}
		q.Run(func(_ int, _ []byte, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}); n > 0 {
		t.Errorf("%v allocations for %d reads", n, testDepth)
	}
}
