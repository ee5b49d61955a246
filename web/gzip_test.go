package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listFiles(t *testing.T, from fs.FS) (names []string) {
	t.Helper()
	must(t, fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	}))
	return names
}

// countingFS counts how often a script is opened.
type countingFS struct {
	fs.FS
	opened atomic.Int32
}

func (c *countingFS) Open(name string) (fs.File, error) {
	if path.Ext(name) == ".js" {
		c.opened.Add(1)
	}
	return c.FS.Open(name)
}

func TestFileIsCompressedOnceAtFirstUse(t *testing.T) {
	large := &fstest.MapFile{Data: bytes.Repeat([]byte("text "), compressAbove)}
	plain := &countingFS{FS: fstest.MapFS{"index.html": large, "a/large.js": large, "a/other.js": large, "a/small.js": {Data: []byte("1")}}}
	g, err := newGzipFS(plain)
	must(t, err)
	want := []string{"a/large.js", "a/large.js.gz", "a/other.js", "a/other.js.gz", "a/small.js", "index.html"}
	if got := listFiles(t, g); !slices.Equal(got, want) || plain.opened.Load() != 0 {
		t.Fatalf("listed %v and read %d scripts, want %v and none", got, plain.opened.Load(), want)
	}
	var readers sync.WaitGroup
	for range 16 {
		readers.Go(func() {
			if body, err := fs.ReadFile(g, "a/large.js.gz"); err != nil || len(body) == 0 {
				t.Errorf("read %d bytes: %v", len(body), err)
			}
		})
	}
	readers.Wait()
	if n := plain.opened.Load(); n != 1 {
		t.Errorf("compressed %d times, want once", n)
	}
	must(t, fstest.TestFS(g, want...))
}

func TestBundleHasCompressedCopies(t *testing.T) {
	for _, name := range listFiles(t, files) {
		if path.Ext(name) == ".gz" {
			t.Errorf("web/%s is a compressed copy; delete it, because Files makes them", name)
		}
	}
	copies := 0
	for _, name := range listFiles(t, Files()) {
		original, isCopy := strings.CutSuffix(name, ".gz")
		if !isCopy {
			continue
		}
		copies++
		want, err := fs.ReadFile(Files(), original)
		must(t, err)
		body, err := fs.ReadFile(Files(), name)
		must(t, err)
		r, err := gzip.NewReader(bytes.NewReader(body))
		must(t, err)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) || len(body) >= len(want) {
			t.Errorf("%s has %d bytes and expands to %d, and the original has %d: %v", name, len(body), len(got), len(want), err)
		}
	}
	if copies == 0 {
		t.Error("the bundle has no compressed copy")
	}
}
