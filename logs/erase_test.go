package logs

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/test/testenv"
)

// briefRuns is a store whose program closes it at once.
type briefRuns struct {
	t       *testing.T
	disk    *simdisk.Mount
	options Options
}

func (b *briefRuns) run(use func(*Store)) {
	b.t.Helper()
	o := tiny(b.options)
	o.MergeRaw = true // so that compression hides nothing
	s := openOn(b.t, b.disk, "/data", o)
	use(s)
	is(b.t, s.Close(), nil)
}

func (b *briefRuns) filesWith(word string) (paths []string) {
	b.disk.Do(func() {
		b.disk.Root.Walk("/", func(path string, f *simdisk.Inode) {
			if bytes.Contains(f.Data, []byte(word)) {
				paths = append(paths, filepath.Clean(path))
			}
		})
	})
	return paths
}

func TestDeletedDataIsGoneAtTheFirstCloseAfterTheLimit(t *testing.T) {
	const limit = time.Hour
	secret := strings.Repeat("x", 14_000) + "secret" // beyond what a brief run overwrites when it reuses a WAL file
	for name, prepare := range map[string]func(b *briefRuns){
		"deleted in the same run": func(b *briefRuns) {
			b.run(func(s *Store) {
				add(b.t, s, "log", secret)
				is(b.t, s.Delete(b.t.Context(), "log"), nil)
			})
		},
		"trimmed in a later run": func(b *briefRuns) {
			b.run(func(s *Store) { add(b.t, s, "log", secret+" other") })
			b.run(func(s *Store) { is(b.t, s.Trim(b.t.Context(), "log", 1), nil) })
		},
		"in many segments": func(b *briefRuns) {
			for range 12 {
				b.run(func(s *Store) { add(b.t, s, "log", secret) })
			}
			b.run(func(s *Store) { is(b.t, s.Delete(b.t.Context(), "log"), nil) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				b := &briefRuns{t, &simdisk.Mount{Root: simdisk.NewSectors()}, Options{EraseWithin: limit}}
				b.run(func(s *Store) { add(t, s, "kept", "public") })
				prepare(b)
				equal(t, len(b.filesWith("secret")) > 0, true)
				time.Sleep(limit)
				b.run(func(*Store) {})
				equal(t, strings.Join(b.filesWith("secret"), " "), "")
				b.run(func(s *Store) { equal(t, text(s.Read(t.Context(), "kept", Oldest)), "1public") })
			})
		})
	}
}

func TestBriefRunsEraseTheLogWithinTheLimit(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		b := &briefRuns{t, &simdisk.Mount{Root: simdisk.NewSectors()}, Options{EraseWithin: 2 * time.Second}}
		b.run(func(s *Store) {
			add(t, s, "log", "secret")
			is(t, s.Delete(t.Context(), "log"), nil)
		})
		time.Sleep(1600 * time.Millisecond)
		b.run(func(s *Store) { equal(t, must(s.Last(t.Context(), "log")), 1) })
		equal(t, strings.Join(b.filesWith("secret"), " "), "")
	})
}

func TestCloseDeletesTheSegmentThatACrashedErasureHasLeft(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		const segment = "/data/segments/000000000001.seg"
		b := &briefRuns{t, &simdisk.Mount{Root: simdisk.NewSectors()}, Options{EraseWithin: day}}
		b.run(func(s *Store) {
			add(t, s, "log", "secret")
			is(t, s.Delete(t.Context(), "log"), nil)
		})
		is(t, b.disk.Link(segment, "/old"), nil)
		time.Sleep(day)
		b.run(func(*Store) {})
		is(t, b.disk.Rename("/old", segment), nil)
		equal(t, strings.Join(b.filesWith("secret"), " "), segment)
		b.run(func(*Store) {})
		equal(t, strings.Join(b.filesWith("secret"), " "), "")
	})
}

func TestBriefRunsEraseTheColdTier(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		o := Options{EraseWithin: time.Hour, ColdAfter: time.Minute, ColdKeep: time.Hour, ColdLocation: t.TempDir()}
		b := &briefRuns{t, &simdisk.Mount{Root: simdisk.NewSectors()}, o}
		isCold := func() (found bool) {
			is(t, filepath.WalkDir(o.ColdLocation, func(path string, e fs.DirEntry, err error) error {
				found = found || (err == nil && !e.IsDir() && bytes.Contains(must(os.ReadFile(path)), []byte("secret")))
				return err
			}), nil)
			return found
		}
		b.run(func(s *Store) {
			add(t, s, "log", strings.Repeat("secret ", 100))
			is(t, s.engine.Checkpoint(t.Context()), nil)
			time.Sleep(15 * time.Minute)
			is(t, s.Delete(t.Context(), "log"), nil)
		})
		equal(t, isCold(), true)
		for _, limit := range []time.Duration{o.EraseWithin, o.ColdKeep} {
			time.Sleep(limit)
			b.run(func(*Store) {})
			equal(t, strings.Join(b.filesWith("secret"), " "), "")
		}
		equal(t, isCold(), false)
	})
}
