package directio

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// BenchmarkQueue reads blocks of 4 KiB here and there, so many together.
func BenchmarkQueue(b *testing.B) {
	const size = 1 << 30
	path := filepath.Join(b.TempDir(), "f")
	w, err := Create(vfs.Default, path)
	if err != nil {
		b.Fatal(err)
	}
	for buf := make([]byte, 1<<20); w.Offset() < size; {
		if _, err := w.Write(buf); err != nil {
			b.Fatal(err)
		}
	}
	if err := w.Finish(); err != nil {
		b.Fatal(err)
	}
	r, err := Open(vfs.Default, path)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("direct", func(b *testing.B) { benchmarkQueue(b, r) })
	_ = r.Close()
	if r := OpenCached(path); r != nil {
		b.Run("cached", func(b *testing.B) { benchmarkQueue(b, r) })
		_ = r.Close()
	}
}

// benchmarkQueue starts each run with nothing in the page cache.
func benchmarkQueue(b *testing.B, r *Reader) {
	for _, preads := range []bool{false, true} {
		for _, together := range []int{1, 16, 64, 128, 256} {
			b.Run(fmt.Sprintf("preads=%v/%d", preads, together), func(b *testing.B) {
				q := NewQueue(vfs.Default, 256, 16)
				defer q.Close()
				if preads {
					q.Close()
				}
				r.Evict(0, r.Size())
				b.ResetTimer()
				b.ReportAllocs()
				began := processorTime(b)
				for n := 0; n < b.N; n += together {
					for range together {
						q.Add(r, rand.Int64N(r.Size()/Align)*Align, Align)
					}
					q.Run(func(_ int, _ []byte, err error) {
						if err != nil {
							b.Fatal(err)
						}
					})
				}
				b.ReportMetric(float64((processorTime(b)-began).Nanoseconds())/float64(b.N), "cpu-ns/read")
			})
		}
	}
}

// processorTime is what the process has used of all processors.
func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
