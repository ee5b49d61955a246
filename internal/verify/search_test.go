package verify_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/verify"
)

// quiet says nothing.
type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Fatalf(string, ...any) {}

// opened is a file that is searched.
type opened struct{ vfs.File }

func (o opened) ReadAt(_ context.Context, b []byte, off int64) error {
	_, err := o.File.ReadAt(b, off)
	return err
}

// What stands in the catalogue's log is found wherever the log has its headers, and once.
func TestSearchFindsWhatIsSplit(t *testing.T) {
	fs := vfs.NewMem()
	db, err := pebble.Open("db", &pebble.Options{FS: fs, Logger: quiet{}})
	if err != nil {
		t.Fatal(err)
	}
	const names = 900 // of 100 bytes: nearly three blocks of the log
	name := func(n int) string { return fmt.Sprintf("%-100d", n) }
	all := ""
	for n := range names {
		all += name(n)
	}
	if err := db.Set([]byte("names"), []byte(all), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	searched := 0
	files, err := fs.List("db")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if !strings.HasSuffix(file, ".log") {
			continue
		}
		f, err := fs.Open(fs.PathJoin("db", file))
		if err != nil {
			t.Fatal(err)
		}
		info, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		for n := range names {
			s := verify.Search{Text: []byte(name(n))}
			searched++
			if err := s.File(t.Context(), file, opened{f}, info.Size()); err != nil || len(s.Found) != 1 {
				t.Errorf("%q is found at %v, %v", s.Text, s.Found, err)
			}
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := db.Close(); err != nil || searched != names {
		t.Errorf("%d of %d were searched, %v", searched, names, err)
	}
}
