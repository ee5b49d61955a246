package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
)

// The file INCARNATION, little-endian:
//
//	0            8         12    16            24      32
//	+------------+---------+-----+-------------+-------+-------+
//	| "PARLYINC" | version | crc | incarnation | inode | birth |
//	+------------+---------+-----+-------------+-------+-------+
//
// inode and birth (nanoseconds since 1970) are those of the file itself, as the
// file system gave them when it was made. A copy of the folder has a file with
// others, and so is known for a copy. Where the file system does not tell them
// both are 0, and only Options.Restored speaks.
const (
	incarnationFile    = "INCARNATION"
	incarnationMagic   = "PARLYINC"
	incarnationVersion = 1
	incarnationSize    = 40
)

// tearFile has the format of incarnationFile, and gets a new random value whenever a start drops a torn write.
// Clients see both values combined. The store's own incarnation stays, because changing it would end log
// shipping and leave the archived segments to a store that no longer exists.
const tearFile = "TORN"

type fileIdentity struct{ inode, birth uint64 }

// openIncarnation reads the incarnation, or begins a new one in a new folder
// and in one that was put back from a copy.
func openIncarnation(fs vfs.FS, dir string, opts Options) (parley.Incarnation, error) {
	path := fs.PathJoin(dir, incarnationFile)
	b, err := readSmall(fs, path, incarnationSize)
	short := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return newIncarnation(fs, dir, incarnationFile, opts.Random)
	case err != nil && !short:
		return 0, err
	}
	if short || string(b[:8]) != incarnationMagic || binary.LittleEndian.Uint32(b[12:]) != incarnationSum(b) {
		return 0, fmt.Errorf("%w: cannot decode %s; remove this file to start a new incarnation", ErrCorrupt, path)
	}
	if v := binary.LittleEndian.Uint32(b[8:]); v != incarnationVersion {
		return 0, fmt.Errorf("engine: %s has version %d, but this build supports version %d", path, v, incarnationVersion)
	}
	made := fileIdentity{binary.LittleEndian.Uint64(b[24:]), binary.LittleEndian.Uint64(b[32:])}
	if opts.Restored || made != identify(fs, path) {
		opts.Logger.Warn("data directory was restored from a copy; starting a new incarnation", "dir", dir)
		return newIncarnation(fs, dir, incarnationFile, opts.Random)
	}
	return parley.Incarnation(binary.LittleEndian.Uint64(b[16:])), nil
}

// ReadIncarnation is that of the store in a folder, which may be in use. Like Snapshot.Incarnation, and
// unlike Engine.Incarnation, it does not change after a torn write.
func ReadIncarnation(fs vfs.FS, dir string) (parley.Incarnation, error) {
	return readIncarnation(fs, fs.PathJoin(dir, incarnationFile))
}

// readTear returns the value in tearFile, or 0 if there is no such file.
func readTear(fs vfs.FS, dir string) (parley.Incarnation, error) {
	path := fs.PathJoin(dir, tearFile)
	tear, err := readIncarnation(fs, path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return 0, nil
	case errors.Is(err, ErrCorrupt), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return 0, fmt.Errorf("%w: cannot decode %s; remove it together with %s", ErrCorrupt, path, incarnationFile)
	}
	return tear, err
}

func readIncarnation(fs vfs.FS, path string) (parley.Incarnation, error) {
	b, err := readSmall(fs, path, incarnationSize)
	if err != nil {
		return 0, err
	}
	if string(b[:8]) != incarnationMagic || binary.LittleEndian.Uint32(b[12:]) != incarnationSum(b) {
		return 0, fmt.Errorf("%w: cannot decode %s", ErrCorrupt, path)
	}
	return parley.Incarnation(binary.LittleEndian.Uint64(b[16:])), nil
}

// IncarnationBegan is when the one of the store in a folder did, by the clock of its machine.
func IncarnationBegan(fs vfs.FS, dir string) (time.Time, error) {
	info, err := fs.Stat(fs.PathJoin(dir, incarnationFile)) // which is written only then
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// newIncarnation makes the file under another name, for its identity stays when
// it is renamed, and puts it in place at once.
func newIncarnation(fs vfs.FS, dir, name string, random io.Reader) (parley.Incarnation, error) {
	path := fs.PathJoin(dir, name)
	var b [incarnationSize]byte
	copy(b[:], incarnationMagic)
	binary.LittleEndian.PutUint32(b[8:], incarnationVersion)
	if _, err := io.ReadFull(random, b[16:24]); err != nil {
		return 0, err
	}
	given := parley.Incarnation(binary.LittleEndian.Uint64(b[16:]))
	return given, durable.Replace(fs, path, ".new", func(w io.Writer) error {
		made := identify(fs, path+".new")
		binary.LittleEndian.PutUint64(b[24:], made.inode)
		binary.LittleEndian.PutUint64(b[32:], made.birth)
		binary.LittleEndian.PutUint32(b[12:], incarnationSum(b[:]))
		_, err := w.Write(b[:])
		return err
	})
}

func incarnationSum(b []byte) uint32 {
	sum := crc32.Checksum(b[:12], castagnoli)
	return crc32.Update(sum, castagnoli, b[16:incarnationSize])
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func readSmall(fs vfs.FS, path string, size int) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err = io.ReadFull(f, b)
	return b, errors.Join(err, f.Close())
}
