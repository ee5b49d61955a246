package wal

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestCloseRemovesSpareFiles(t *testing.T) {
	for name, c := range map[string]struct {
		records, trimmed LSN // each record has its own file
		files            int
	}{
		"all trimmed": {4, 4, 1}, "some still needed": {4, 2, 2}, "no file filled": {1, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			var cuts []*vfs.MemFS
			disk, closing := vfs.NewCrashableMem(), false
			o := Options{FileSize: fileSizeMin, Manual: true, Logger: slog.New(slog.DiscardHandler), embedded: true}
			l, err := Open(errorfs.Wrap(disk, errorfs.InjectorFunc(func(errorfs.Op) error {
				if closing {
					cuts = append(cuts, disk.CrashClone(vfs.CrashCloneCfg{}))
				}
				return nil
			})), "wal", o)
			check(err)
			for range c.records {
				l.Rotate()
				_, err := l.AppendWait(t.Context(), Record{Body: []byte("x")})
				check(err)
				for l.Step() {
				}
			}
			l.Trim(c.trimmed)
			closing, o.From = true, c.trimmed+1
			check(l.Close())

			for i, cut := range append(cuts, disk.CrashClone(vfs.CrashCloneCfg{})) {
				l, err := Open(cut, "wal", o)
				check(err)
				if got := l.Durable(); got != c.records {
					t.Errorf("after power cut %d the log ends at %d, want %d", i, got, c.records)
				}
				check(l.Close())
			}
			if files, err := List(disk, "wal"); err != nil || len(files) != c.files {
				t.Fatalf("got the files %v (%v), want %d", files, err, c.files)
			}
			check(disk.Remove("wal/" + fileName(uint64(c.records))))
			if _, err := Open(disk, "wal", o); !errors.Is(err, ErrShort) {
				t.Errorf("without the newest record's file: got %v, want ErrShort", err)
			}
		})
	}
}
