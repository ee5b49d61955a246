package wal

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/strict"
)

// filesWith counts the log files that have some bytes.
func filesWith(t *testing.T, fs vfs.FS, part string) (n int) {
	t.Helper()
	numbers, err := List(fs, testDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, number := range numbers {
		f, err := fs.Open(fs.PathJoin(testDir, fileName(number)))
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(f)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(b, []byte(part)) {
			n++
		}
	}
	return n
}

// What was trimmed stays in files that are used again: in those that wait, in the next, and
// behind what the current one holds by now. After Renew all are deleted, as soon as there is
// a newer record, and nothing else is lost.
func TestRenew(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, Options{FilesMax: 5, Manual: true})
	steps := func() {
		for l.Step() {
		}
	}
	for n := range 12 {
		text := strings.Repeat("a secret ", 1000)
		if n > 6 {
			text = "to be kept"
		}
		write(t, l, text)
		if n < 11 {
			l.Trim(LSN(min(n+1, 7)))
			steps()
			if !l.Rotate() {
				t.Fatal("no other file is ready")
			}
			steps()
		}
	}
	if filesWith(t, fs, "a secret") == 0 {
		t.Fatal("what was trimmed is gone already")
	}
	l.Renew()
	steps()
	if l.Renewed() {
		t.Error("the file with the newest record is gone")
	}
	write(t, l, "the newest")
	if l.Trim(7); l.Renewed() {
		t.Error("files with records that are needed are gone")
	}
	steps()
	closeLog(t, l)
	got := 0
	if _, _, err := Scan(fs, testDir, 8, func(g Group) error { got += g.Count; return nil }); err != nil || got != 6 {
		t.Errorf("%d records of 6 are there, %v", got, err)
	}
	l = open(t, fs, Options{FilesMax: 5, Manual: true, From: 13})
	l.Renew()
	steps()
	write(t, l, "another")
	l.Trim(13)
	steps()
	if !l.Renewed() || filesWith(t, fs, "a secret")+filesWith(t, fs, "to be kept") > 0 {
		t.Errorf("%d files have what was trimmed", filesWith(t, fs, "a secret")+filesWith(t, fs, "to be kept"))
	}
	closeLog(t, l)
	expect(t, fs, 14, []string{"another"})
}

// A file that is trimmed when those before it were deleted already is not used again either.
func TestRenewBesideTrim(t *testing.T) {
	strict.Test(t)
	fs := vfs.NewMem()
	l := open(t, fs, Options{FilesMax: 5, Manual: true})
	write(t, l, strings.Repeat("a secret ", 1000))
	for l.Step() {
	}
	if !l.Rotate() {
		t.Fatal("no other file is ready")
	}
	write(t, l, "the newest")
	l.Renew()
	l.Trim(1)
	if l.prepareFile() != stepDone {
		t.Fatal("no file was made")
	}
	for l.Step() {
	}
	if n := filesWith(t, fs, "a secret"); n > 0 {
		t.Errorf("%d files have what was trimmed", n)
	}
	closeLog(t, l)
	expect(t, fs, 2, []string{"the newest"})
}
