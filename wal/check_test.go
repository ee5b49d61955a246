package wal

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/logend"
)

func openChecked(t *testing.T, dir string) *Log {
	t.Helper()
	l, err := Open(vfs.Default, dir, Options{FileSize: fileSizeMin, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func TestCheckFilesIgnoresRecycling(t *testing.T) {
	l := openChecked(t, t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	var checking sync.WaitGroup
	defer checking.Wait()
	defer stop()
	checking.Go(func() {
		for ctx.Err() == nil {
			if err := l.CheckFiles(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for rotations := 0; rotations < 30; rotations++ {
		last, err := l.AppendWait(ctx, Record{Body: []byte("record")})
		if err != nil {
			t.Fatal(err)
		}
		l.Trim(last)
		for !l.Rotate() {
			runtime.Gosched()
		}
	}
}

func TestCheckFilesCoversReplayedFiles(t *testing.T) {
	dir := t.TempDir()
	l := openChecked(t, dir)
	_, err := l.AppendWait(t.Context(), Record{Body: []byte("record")})
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
	l = openChecked(t, dir)
	if err := errors.Join(l.CheckFiles(), os.Remove(filepath.Join(dir, fileName(1)))); err != nil {
		t.Fatal(err)
	}
	if err := l.CheckFiles(); !errors.Is(err, logend.ErrGone) {
		t.Errorf("without the file of the first run: %v", err)
	}
}
