package wal

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/test/strict"
)

// A log is read while it is written, through many files that are used again, by readers
// that go on where the one before was.
func TestReadBehind(t *testing.T) {
	strict.Test(t)
	disk := vfs.NewMem()
	l := open(t, disk, Options{})
	var got collected
	place := Place{}
	for lsn := LSN(1); lsn <= 2000; lsn++ {
		write(t, l, body(lsn))
		if lsn%37 != 0 {
			continue
		}
		awaitFile(t, l)
		f := ReadBehind(disk, testDir, place)
		for range 2 { // the second time there is nothing new
			for g, ok, err := f.Next(); ok || err != nil; g, ok, err = f.Next() {
				if err == nil {
					err = got.group(g)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		if lsn%2 == 0 {
			write(t, l, body(lsn+1))
			lsn++
			if g, ok, err := f.Next(); !ok || err != nil || got.group(g) != nil {
				t.Fatalf("record %d does not come: %v", lsn, err)
			}
		}
		place = f.Place()
		f.Close()
		l.Trim(lsn - 1)
	}
	if err := got.differ(1, bodies(1, place.Next-1)); err != nil || place.Next < 1900 {
		t.Errorf("%v, up to %d", err, place.Next)
	}
	if place.File < 5 {
		t.Errorf("it is in file %d", place.File)
	}
}

// Who comes too late learns what is missing by what comes next.
func TestReadTooLate(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, disk, Options{})
	write(t, l, body(1))
	f := ReadBehind(disk, testDir, Place{})
	defer f.Close()
	if g, ok, err := f.Next(); !ok || err != nil || g.First != 1 {
		t.Fatalf("%+v, %v", g, err)
	}
	for lsn := LSN(2); lsn <= 20; lsn++ {
		write(t, l, body(lsn))
		rotate(t, l)
		l.Trim(lsn)
	}
	last := LSN(1)
	missing := 0
	for g, ok, err := f.Next(); ok || err != nil; g, ok, err = f.Next() {
		if err != nil || g.First <= last {
			t.Fatalf("%d behind %d, %v", g.First, last, err)
		}
		missing += int(g.First - last - 1)
		last = g.Last()
	}
	if last != 20 || missing == 0 {
		t.Errorf("it ends at %d, and %d are missing", last, missing)
	}
}

// A file is filled, and the next one begun, between two looks of the reader.
func TestReadBehindPassesNoFileOver(t *testing.T) {
	strict.Test(t)
	disk := vfs.NewMem()
	l := open(t, disk, Options{})
	write(t, l, body(1))
	newest, filled := "", false
	f := ReadBehind(hooked(disk, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpOpen && disk.PathBase(op.Path) == newest && !filled {
			filled = true
			write(t, l, body(2))
			rotate(t, l)
			write(t, l, body(3))
		}
		return nil
	}), testDir, Place{})
	defer f.Close()
	if g, ok, err := f.Next(); !ok || err != nil || g.First != 1 {
		t.Fatalf("%+v, %v", g, err)
	}
	rotate(t, l)
	numbers, err := List(disk, testDir)
	if err != nil {
		t.Fatal(err)
	}
	newest = fileName(numbers[len(numbers)-1])
	for want := LSN(2); want <= 3; want++ {
		if g, ok, err := f.Next(); !ok || err != nil || g.First != want {
			t.Fatalf("%+v, %v, want record %d", g, err, want)
		}
	}
	if !filled {
		t.Error("nothing was written while the reader looked")
	}
}
