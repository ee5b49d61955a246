// Package filedamage deletes, empties and rolls back each file of a data directory in turn.
package filedamage

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// Image holds the files of a directory, by their relative paths.
type Image map[string][]byte

// Read returns what a kill would leave of a directory. It reads until two passes agree.
func Read(t testing.TB, dir string) (image Image) {
	t.Helper()
	testenv.Await(t, func() (err error) {
		before := image
		image, err = read(os.DirFS(dir))
		if err == nil && !maps.EqualFunc(before, image, bytes.Equal) {
			return errors.New("the directory keeps changing")
		}
		return err
	})
	return image
}

func read(dir fs.FS) (Image, error) {
	image := Image{}
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			image[name], err = fs.ReadFile(dir, name)
		}
		return err
	})
	return image, err
}

// Write gives a directory exactly these files. It overwrites files in place, so that a server does not take them for copies.
func (i Image) Write(t testing.TB, dir string) {
	t.Helper()
	old, err := read(os.DirFS(dir))
	for name := range old {
		if _, keep := i[name]; !keep {
			err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
		}
	}
	for name, content := range i {
		if had, exists := old[name]; !exists || !bytes.Equal(had, content) {
			path := filepath.Join(dir, name)
			err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// The kinds of damage.
const (
	Deleted = "deleted"
	Emptied = "emptied"
	Older   = "older"
)

// Case is a directory with one damaged file.
type Case struct {
	Image
	File, Kind string
}

// String returns a name for a subtest.
func (c Case) String() string { return c.File + " " + c.Kind }

// Cases returns each change of one file that makes a difference. older is an earlier image of the same directory.
func (i Image) Cases(older Image) (cases []Case) {
	for _, name := range slices.Sorted(maps.Keys(i)) {
		add := func(kind string) Image {
			cases = append(cases, Case{Image: maps.Clone(i), File: name, Kind: kind})
			return cases[len(cases)-1].Image
		}
		delete(add(Deleted), name)
		if len(i[name]) > 0 {
			add(Emptied)[name] = nil
		}
		if old := older[name]; len(old) > 0 && !bytes.Equal(old, i[name]) {
			add(Older)[name] = old
		}
	}
	return cases
}
