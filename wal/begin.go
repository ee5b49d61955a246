package wal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
)

// Begin makes a folder with a log that holds nothing and goes on at next, for a copy of
// what the records before did. It is one file, which ends like that of a log closed in
// good order. random is what its epoch is read from; nil is crypto/rand.
func Begin(fs vfs.FS, dir string, next LSN, random io.Reader) error {
	if random == nil {
		random = rand.Reader
	}
	if err := makeDir(fs, dir); err != nil {
		return fmt.Errorf("wal: begin: %w", err)
	}
	epoch, err := newEpoch(random)
	if err != nil {
		return fmt.Errorf("wal: begin: %w", err)
	}
	b := make([]byte, fileSizeMin)
	header := fileHeader{number: 1, epoch: epoch, size: fileSizeMin}
	header.put(b[:blockSize])
	header.put(b[fileSizeMin-blockSize:])
	putFrame(b[blockSize:blockSize+frameHeaderSize], frameHeader{first: next, epoch: epoch})
	if err := writeWhole(fs, fs.PathJoin(dir, fileName(1)), b); err != nil {
		return fmt.Errorf("wal: begin: %w", err)
	}
	if err := durable.SyncDir(fs, dir); err != nil {
		return fmt.Errorf("wal: begin: %w", err)
	}
	return nil
}

func writeWhole(fs vfs.FS, path string, b []byte) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}
