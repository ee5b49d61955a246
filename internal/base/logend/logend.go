// Package logend reads and writes the file END, which records how far a write-ahead log has been durable. Without it, a log
// that has lost its newest file looks like a shorter one. docs/internals/format/wal.md has its bytes.
package logend

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Name is the file's name in the log's directory.
const Name = "END"

// ErrGone reports that an open log has lost one of its files.
var ErrGone = errors.New("a file of the write-ahead log was deleted or replaced while it was in use")

const (
	magic = "PARLYEN1"
	size  = len(magic) + 8 + 8 + 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Mark is a durable record. The log may have later ones.
type Mark struct {
	Record uint64
	File   uint64 // the number of the log file that has it, or 0 if that is unknown
}

// Read returns the mark in a log's directory. It is zero if the file is missing or invalid, as after a power cut.
func Read(fs vfs.FS, dir string) (Mark, error) {
	f, err := fs.Open(fs.PathJoin(dir, Name))
	if errors.Is(err, os.ErrNotExist) {
		return Mark{}, nil
	} else if err != nil {
		return Mark{}, err
	}
	b, err := io.ReadAll(io.LimitReader(f, int64(size)))
	if err := errors.Join(err, f.Close()); err != nil {
		return Mark{}, err
	}
	if len(b) < size || string(b[:8]) != magic || binary.LittleEndian.Uint32(b[24:]) != crc32.Checksum(b[:24], castagnoli) {
		return Mark{}, nil
	}
	return Mark{Record: binary.LittleEndian.Uint64(b[8:]), File: binary.LittleEndian.Uint64(b[16:])}, nil
}

// Writer overwrites the file in place, so that it needs no disk space and no further descriptor.
type Writer struct {
	file   vfs.File
	buffer [size]byte
}

// Open creates the file if it is missing. The caller syncs the directory.
func Open(fs vfs.FS, dir string) (*Writer, error) {
	f, err := fs.OpenReadWrite(fs.PathJoin(dir, Name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	return &Writer{file: f}, nil
}

// Write replaces the mark. Without sync, a power cut may bring an earlier one back.
func (w *Writer) Write(m Mark, sync bool) error {
	b := append(w.buffer[:0], magic...)
	b = binary.LittleEndian.AppendUint64(b, m.Record)
	b = binary.LittleEndian.AppendUint64(b, m.File)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	_, err := w.file.WriteAt(b, 0)
	if err == nil && sync {
		err = w.file.SyncData()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", Name, err)
	}
	return nil
}

// Close closes the file.
func (w *Writer) Close() error { return w.file.Close() }

// Raise advances the mark of a closed log to a record that another source knows to have been durable.
func Raise(fs vfs.FS, dir string, record uint64) error {
	m, err := Read(fs, dir)
	if err != nil || m.Record >= record {
		return err
	}
	w, err := Open(fs, dir)
	if err != nil {
		return err
	}
	return errors.Join(w.Write(Mark{Record: record, File: m.File}, false), w.Close())
}
