package wal

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// damageRecord returns a copy of the files with one changed byte in the record.
func damageRecord(t *testing.T, fs vfs.FS, record string) folder {
	t.Helper()
	files := readFolder(t, fs)
	for _, b := range files {
		if at := bytes.Index(b, []byte(record)); at >= 0 {
			b[at] ^= 1
			return files
		}
	}
	t.Fatalf("%.20q is in no file", record)
	return nil
}

func TestIdleLogIsSealed(t *testing.T) {
	opts := Options{SealAfter: time.Second}
	for name, idle := range map[string]func(t *testing.T, fs vfs.FS) vfs.FS{
		"after a write": func(t *testing.T, fs vfs.FS) vfs.FS {
			write(t, open(t, fs, opts), "the last record")
			return fs
		},
		"at the end of a file": func(t *testing.T, fs vfs.FS) vfs.FS {
			l := open(t, fs, opts)
			for range fileSizeMin/blockSize - 3 {
				write(t, l, "filler")
			}
			write(t, l, "the last record")
			return fs
		},
		"after a crash and a restart": func(t *testing.T, fs vfs.FS) vfs.FS {
			write(t, open(t, fs, Options{}), "the last record")
			synctest.Wait()
			fs = readFolder(t, fs).disk(t)
			open(t, fs, opts)
			return fs
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fs := idle(t, vfs.NewMem())
				time.Sleep(3 * opts.SealAfter)
				if _, err := Open(damageRecord(t, fs, "the last record").disk(t), testDir, small(Options{})); !errors.Is(err, ErrCorrupt) {
					t.Errorf("open: %v, want ErrCorrupt", err)
				}
			})
		})
	}
}

// A busy log writes no seal and an idle one writes one. Readers skip it.
func TestSealIsWrittenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &journal{FS: vfs.NewMem()}
		l := open(t, j, Options{SealAfter: time.Second})
		synctest.Wait()
		r := ReadBehind(j, testDir, Place{})
		defer r.Close()
		var shipped collected
		for round := range LSN(3) {
			j.forget()
			for i := range LSN(10) {
				write(t, l, body(10*round+i+1))
				time.Sleep(900 * time.Millisecond)
			}
			time.Sleep(time.Hour)
			synctest.Wait()
			if len(j.writes) != 11 {
				t.Errorf("%d writes for 10 frames and a seal", len(j.writes))
			}
			for {
				g, ok, err := r.Next()
				if err == nil && !ok {
					break
				}
				if err := errors.Join(err, shipped.group(g)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := shipped.differ(1, bodies(1, 30)); err != nil {
			t.Error(err)
		}
		expect(t, j, 1, bodies(1, 30))
	})
}

// Seals race with appends, rotation, trimming and renewal.
func TestSealsBetweenAppends(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, Options{SealAfter: time.Nanosecond})
	const last = 1000
	for lsn := LSN(1); lsn <= last; lsn++ {
		awaitFile(t, l)
		write(t, l, body(lsn))
		if lsn%50 == 0 {
			l.Rotate()
			l.Renew()
		}
		l.Trim(lsn - 1)
	}
	closeLog(t, l)
	expect(t, fs, last, bodies(last, last))
}

// The caller can record a torn write durably before the evidence is erased.
func TestCheckedPrecedesChanges(t *testing.T) {
	live := vfs.NewMem()
	l := byHand(t, live, 1, Options{})
	write(t, l, "the last record")
	files := damageRecord(t, live, "the last record")
	fs, refusal := files.disk(t), errors.New("torn")
	_, err := Open(fs, testDir, small(Options{Checked: func(torn bool) error {
		if torn {
			return refusal
		}
		return nil
	}}))
	if !errors.Is(err, refusal) || !files.equal(readFolder(t, fs)) {
		t.Errorf("open: %v; want the callback's error and unchanged files", err)
	}
}

func TestWriteModeIsLogged(t *testing.T) {
	var said strings.Builder
	l, err := Open(vfs.Default, t.TempDir(), Options{FileSize: fileSizeMin, Buffered: true, Logger: slog.New(slog.NewTextHandler(&said, nil))})
	if err != nil {
		t.Fatal(err)
	}
	closeLog(t, l)
	if !strings.Contains(said.String(), "mode=buffered") {
		t.Errorf("logged %q", said.String())
	}
}
