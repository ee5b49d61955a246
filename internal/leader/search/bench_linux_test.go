package search

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/engine"
)

// BenchmarkColdSearch runs each operation on a store that was just opened, after its files were
// dropped from the page cache. TMPDIR must be on a disk. Run it with -benchtime 5x.
func BenchmarkColdSearch(b *testing.B) {
	dir := b.TempDir()
	s := openStore(b, vfs.Default, dir, engine.Options{})
	s.fill(benchMessages)
	s.check(s.Close())
	for _, op := range operations {
		b.Run(op.name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				s := openStore(b, vfs.Default, dir, engine.Options{})
				s.settle()
				s.check(filepath.WalkDir(dir, dropFromCache))
				b.StartTimer()
				op.run(s)
				b.StopTimer()
				s.check(s.Close())
				b.StartTimer()
			}
		})
	}
}

func dropFromCache(path string, d fs.DirEntry, err error) error {
	if err != nil || !d.Type().IsRegular() {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
