package wal

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
)

// file is one file of the log with the buffer that mirrors it.
type file struct {
	number uint64
	name   string
	epoch  uint64
	size   int // on disk
	limit  int // where frames must end

	identity os.FileInfo // see Log.CheckFiles; set before the file is in use

	handle vfs.File
	buffer []byte
	last   LSN // of the newest sealed frame; 0 when it holds none

	used      int  // bytes, once it takes no more records
	sparse    bool // its buffer gets memory as it is written
	discarded int  // of a sparse buffer, the bytes whose memory was released
}

// writeAt writes and syncs.
func (f *file) writeAt(b []byte, off int64) error {
	if _, err := f.handle.WriteAt(b, off); err != nil {
		return fmt.Errorf("write %s: %w", f.name, err)
	}
	if mutant.On(mutant.AckBeforeSync) {
		return nil
	}
	if err := f.handle.SyncData(); err != nil && !mutant.On(mutant.SyncErrorIgnored) {
		return fmt.Errorf("sync %s: %w", f.name, err)
	}
	return nil
}

func (f *file) close() {
	if f.handle != nil {
		// Every byte that counts was synced by its own write.
		_ = f.handle.Close()
		f.handle = nil
	}
}

// begin opens the file for frames under a new epoch.
func (l *Log) begin(f *file, path string) error {
	h, err := l.openForWrite(path)
	if err != nil {
		return fmt.Errorf("open log file: %w", err)
	}
	f.handle = h
	if err := l.identify(f); err != nil {
		return fmt.Errorf("open log file: %w", err)
	}
	if f.epoch, err = newEpoch(l.opts.Random); err != nil {
		return err
	}
	block := f.buffer[:blockSize]
	fileHeader{number: f.number, epoch: f.epoch, size: uint64(f.size)}.put(block)
	if err := f.writeAt(block, int64(f.limit)); err != nil {
		return err
	}
	return f.writeAt(block, 0)
}

// direct reports whether to try O_DIRECT.
func (l *Log) direct() bool { return !l.opts.Buffered && l.fs == vfs.Default }

func (l *Log) openForWrite(path string) (vfs.File, error) {
	if l.direct() {
		if h, ok := openDirect(path); ok {
			return h, nil
		}
	}
	return l.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
}

func newEpoch(random io.Reader) (uint64, error) {
	if mutant.On(mutant.EpochReused) {
		return 1, nil
	}
	var b [8]byte
	for {
		if _, err := io.ReadFull(random, b[:]); err != nil {
			return 0, fmt.Errorf("generate log file epoch: %w", err)
		}
		if e := binary.LittleEndian.Uint64(b[:]); e != 0 {
			return e, nil
		}
	}
}

func (l *Log) syncDir() error {
	if mutant.On(mutant.DirSyncForgotten) {
		return nil
	}
	return durable.SyncDir(l.fs, l.dir)
}
