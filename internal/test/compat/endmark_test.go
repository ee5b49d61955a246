package compat

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/logs"
	"github.com/parleychat/parley/wal"
)

// TestReleasedEndMark shortens a released log so that only wal/END shows the loss. The store must be refused with
// that file, and open without it.
func TestReleasedEndMark(t *testing.T) {
	t.Parallel()
	for _, release := range releasesFrom("0.6.0") {
		t.Run(release+"/server", func(t *testing.T) {
			dir, want := unpack(t, release, "data")
			data := filepath.Join(dir, "data")
			must(t, os.Remove(filepath.Join(data, "backup-log.json"))) // it also names a durable record
			mark := loseMarkedRecord(t, filepath.Join(data, "wal"))

			p := server.Serve(data, append(want.flags(), storeFlags...)...)
			p.Cleanup(t)
			if err := p.Start(); err == nil {
				t.Fatalf("the server has started without record %d", mark.Record)
			}
			if lost := fmt.Sprintf("to %d and any later ones", mark.Record); !strings.Contains(p.Log.String(), lost) {
				t.Fatalf("the server does not report the loss of the records %q", lost)
			}

			must(t, os.Remove(filepath.Join(data, "wal", "END")))
			must(t, serve(t, dir, want.flags()...).Stop())
		})
		t.Run(release+"/logs", func(t *testing.T) {
			dir, _ := unpack(t, release, "logs")
			store, options := filepath.Join(dir, "store"), &logs.Options{ColdLocation: filepath.Join(dir, "cold")}
			mark := loseMarkedRecord(t, filepath.Join(store, "wal"))
			if _, err := logs.Open(store, options); !errors.Is(err, logs.ErrCorrupt) {
				t.Fatalf("opening the store without record %d: %v, want %v", mark.Record, err, logs.ErrCorrupt)
			}

			must(t, os.Remove(filepath.Join(store, "wal", "END")))
			s, err := logs.Open(store, options)
			must(t, err)
			must(t, s.Close())
		})
	}
}

// loseMarkedRecord requires an end mark in a log, and erases the log from the marked record's frame on.
func loseMarkedRecord(t *testing.T, dir string) logend.Mark {
	mark, err := logend.Read(vfs.Default, dir)
	must(t, err)
	if mark.Record == 0 {
		t.Fatalf("%s has no valid END", dir)
	}
	offset := 0
	_, err = wal.Inspect(vfs.Default, dir, func(g wal.Group) error {
		if g.File == mark.File && uint64(g.Last()) == mark.Record {
			offset = g.Offset
		}
		return nil
	}, nil)
	must(t, err)
	if offset == 0 {
		t.Fatalf("no frame in %s ends at the mark %+v", dir, mark)
	}

	marked := filepath.Join(dir, fmt.Sprintf("%012d.wal", mark.File))
	content, err := os.ReadFile(marked)
	must(t, err)
	clear(content[offset:])
	must(t, os.WriteFile(marked, content, 0o600))
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	must(t, err)
	for _, file := range files {
		if file > marked {
			must(t, os.Remove(file))
		}
	}
	return mark
}
