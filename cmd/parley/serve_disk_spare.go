package main

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

const spareName = "SPARE"

// spareFile (ballast) holds the disk space that a start needs where no other program can take it.
// A small volume fills quickly, and on a PaaS a server that does not start leaves no way to reach it.
type spareFile struct {
	path    string
	reserve int64 // 0 if no file is wanted; one from earlier settings is then deleted
}

func (s spareFile) free() int64 { return volumeOf(filepath.Dir(s.path)).free }

// open runs start, and gives it the file's space only if it needs that. Otherwise new messages would take it.
func (s spareFile) open(start func() (storeProcess, error)) (storeProcess, error) {
	if s.reserve == 0 {
		_ = os.Remove(s.path) // usually there is none
	} else if s.free() < s.reserve/2 { // the catalogue must not run out of space, because that ends the process
		s.release()
	}
	p, err := start()
	if errors.Is(err, syscall.ENOSPC) && s.release() {
		return start()
	}
	return p, err
}

func (s spareFile) release() bool {
	if os.Remove(s.path) != nil {
		return false
	}
	slog.Warn("the disk is full; deleted the spare file in order to start", "file", s.path)
	return true
}

// keep creates the file whenever it is missing, until ctx ends. A second server's failed start can delete it.
func (s spareFile) keep(ctx context.Context) {
	for s.reserve > 0 && s.create() {
		if !timing.Sleep(ctx, time.Second) {
			return
		}
	}
}

// create writes a missing file if that leaves twice the reserve free. It returns false after a failure.
func (s spareFile) create() bool {
	bytes := s.reserve / 4 * 3 // more than the 5% of a volume that ext4 keeps for root, and takes back first
	if info, err := os.Stat(s.path); (err == nil && info.Size() == bytes) || s.free() < 2*s.reserve+bytes {
		return true
	}
	if err := s.write(bytes); err != nil {
		slog.Warn("cannot create the spare file; a start on a full disk will fail", "err", errors.Join(err, os.Remove(s.path)))
		return false
	}
	slog.Info("created the spare file, whose space lets the server start on a full disk", "file", s.path, "size", size(bytes).String())
	return true
}

func (s spareFile) write(bytes int64) error {
	f, err := os.OpenFile(s.path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, rand.Reader, bytes) // zeros take no space on a file system that compresses
	return errors.Join(err, f.Sync(), f.Close())
}
