// Package pebblecheck finds and names corruption in a Pebble store. Pebble takes an unreadable record near the end of
// its log or manifest for an interrupted write, drops everything after it, and then deletes the file. This
// package only reads, so it can run before Pebble destroys the evidence.
package pebblecheck

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// CorruptError names a damaged file of a Pebble store.
type CorruptError struct {
	Path   string
	Reason string
}

// Error implements error.
func (e *CorruptError) Error() string { return fmt.Sprintf("%s is corrupt: %s", e.Path, e.Reason) }

// Named returns a *CorruptError if err is Pebble's report of a corrupt table, and otherwise err.
func Named(err error) error {
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		return &CorruptError{Path: info.Path, Reason: info.Details.Error()}
	}
	return err
}

func unreadable(path string, offset int64) *CorruptError {
	return &CorruptError{Path: path, Reason: fmt.Sprintf("cannot read the record at offset %d", offset)}
}

// Logs returns the first record in the store's logs that cannot be read, or nil. It may be a torn write, which is
// harmless. Without it and the records after it, the store is in a state that it really had earlier.
func Logs(fs vfs.FS, dir string) (*CorruptError, error) {
	logs, err := wal.Scan(wal.Dir{FS: fs, Dirname: dir})
	if err != nil {
		return nil, err
	}
	for _, log := range logs {
		r := log.OpenForRead()
		var at wal.Offset
		for err = nil; err == nil; {
			_, at, err = r.NextRecord()
		}
		if err := r.Close(); err != nil {
			return nil, err
		}
		switch {
		case record.IsInvalidRecord(err) || pebble.IsCorruptionError(err):
			return unreadable(at.PhysicalFile, at.Physical), nil
		case !errors.Is(err, io.EOF):
			return nil, err
		}
	}
	return nil, nil
}

// Manifest reports whether there is a store in dir, and returns a *CorruptError if its manifest is lost or outdated, or has an
// unreadable record that is not a torn write. Such a store must not be opened: Pebble would forget tables and delete them.
func Manifest(fs vfs.FS, dir string) (exists bool, err error) {
	desc, err := pebble.Peek(dir, fs)
	if err != nil {
		return false, err
	}
	if !desc.Exists {
		return false, checkUnused(fs, dir)
	}
	f, err := fs.Open(desc.ManifestFilename)
	if err != nil {
		return true, err
	}
	b, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return true, err
	}
	if end, whole := readable(b); !whole && !torn(b, end) {
		return true, unreadable(desc.ManifestFilename, int64(end))
	}
	return true, checkLogsFollow(fs, dir, desc.ManifestFilename, b)
}

// readable returns where the valid records of a manifest end, and whether that is the end of the file.
func readable(b []byte) (end int, whole bool) {
	r := record.NewReader(bytes.NewReader(b), 0)
	for {
		end = int(r.Offset())
		rec, err := r.Next()
		if err == nil {
			_, err = io.Copy(io.Discard, rec)
		}
		if err != nil {
			return end, errors.Is(err, io.EOF)
		}
	}
}

// A manifest consists of blocks, and a record of one chunk in each block that it spans. A chunk begins with a checksum
// (4 bytes), a length (2) and a type (1).
const (
	blockSize   = 32 << 10
	headerSize  = 7
	firstChunk  = 2
	middleChunk = 3
	sectorSize  = 512
)

// torn reports whether the unreadable record at start looks like an interrupted append: the file ends inside it, or
// one of its sectors holds only zeros.
func torn(b []byte, start int) bool {
	for at := start; ; {
		if rest := blockSize - at%blockSize; rest < headerSize {
			at += rest
		}
		if at+headerSize > len(b) {
			return true
		}
		end := at + headerSize + int(binary.LittleEndian.Uint16(b[at+4:]))
		if lengthFlipped(b, start, at) {
			return false
		}
		if end > len(b) || hasZeroSector(b, at, end) {
			return true
		}
		if kind := b[at+6]; kind != firstChunk && kind != middleChunk {
			return false
		}
		at = end
	}
}

// lengthFlipped reports whether one changed bit in the length of the chunk at the offset makes the record readable.
func lengthFlipped(b []byte, start, chunk int) bool {
	for bit := range 16 {
		b[chunk+4+bit/8] ^= 1 << (bit % 8)
		end, _ := readable(b)
		b[chunk+4+bit/8] ^= 1 << (bit % 8)
		if end > start {
			return true
		}
	}
	return false
}

func hasZeroSector(b []byte, from, to int) bool {
	for from < to {
		next := min(from-from%sectorSize+sectorSize, len(b))
		if len(bytes.TrimLeft(b[from:next], "\x00")) == 0 {
			return true
		}
		from = next
	}
	return false
}

// Unlocked is a file system for opening a store read-only, for which Pebble would otherwise create a lock file.
type Unlocked struct{ vfs.FS }

// Lock implements vfs.FS.
func (Unlocked) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
