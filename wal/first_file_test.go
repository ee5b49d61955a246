package wal

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestFirstFileSize(t *testing.T) {
	fs, opts := vfs.NewMem(), Options{FileSize: 1 << 20, FirstFileSize: 1, Manual: true, Logger: slog.New(slog.DiscardHandler)}
	var written []string
	for _, before := range [][]string{nil, {"small"}, nil} { // the first file may stay empty
		l, err := Open(fs, testDir, opts)
		if err != nil {
			t.Fatal(err)
		}
		large := strings.Repeat("x", 2*fileSizeMin)
		if _, err := l.Append(batch(large)); !errors.Is(err, ErrFull) {
			t.Fatalf("a batch that exceeds the first file returned %v", err)
		}
		for l.Step() {
		}
		for _, body := range append(before, large) {
			write(t, l, body)
			written = append(written, body)
		}
		closeLog(t, l)
		expect(t, fs, 1, written)
		opts.FileSize += fileSizeMin // so that no file is recycled
	}
}
