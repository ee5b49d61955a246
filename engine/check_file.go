package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/parleychat/parley/internal/store/pebblecheck"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// CheckSnapshotFile verifies a file of a snapshot by its own checksums. Whatever copies such a file calls it, because the hash of
// a copy proves only that it equals its original. It reads r in order, and at most once. The name is a path with slashes,
// and files that are not a store's pass unread. It returns an ErrCorrupt or the error of r.
func CheckSnapshotFile(name string, r io.Reader, size int64) error {
	var err error
	switch dir, base := path.Base(path.Dir(name)), path.Base(name); {
	case dir == catalogueDir:
		err = pebblecheck.File(name, r, size)
	case dir == eventsDir:
		return checkEvents(base, r, size)
	case slices.Contains(roleFolders[:], dir):
		err = checkSegment(base, r, size)
	}
	if _, corrupt := errors.AsType[*pebblecheck.CorruptError](err); corrupt || errors.Is(err, segment.ErrCorrupt) {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return err
}

// IsExpendable reports whether a file of a snapshot is an events file or an index. A store works with a corrupt one, and its
// checksums still show the damage in a copy. Every replica may have the same damage, so refusing such a file could leave a shard
// without snapshots and backups.
func IsExpendable(name string) bool {
	return strings.HasSuffix(name, eventsSuffix) || strings.HasSuffix(name, directorySuffix)
}

// checkSegment checks a segment or its index.
func checkSegment(name string, r io.Reader, size int64) error {
	of, isIndex := strings.CutSuffix(name, directorySuffix)
	_, id, ok := segment.ParseFileName(of)
	switch {
	case !ok:
		return nil
	case isIndex:
		return segment.CheckDirectorySums(name, id, r, size)
	}
	return segment.CheckSums(name, r, size)
}

// checkEvents also finds a file that has lost whole blocks, because its name is the position of its last event.
func checkEvents(name string, r io.Reader, size int64) error {
	number, isEvents := strings.CutSuffix(name, eventsSuffix)
	last, err := strconv.ParseUint(number, 10, 64)
	if !isEvents || err != nil {
		return nil //nolint:nilerr // it is not a store's file
	}
	events := eventReader{f: func(*Event) bool { return true }}
	buffer := make([]byte, eventBlockSize)
	for at := int64(0); at < size; at += eventBlockSize {
		block := buffer[:min(eventBlockSize, size-at)]
		if _, err := io.ReadFull(r, block); err != nil {
			return err
		}
		data, ok := parseEventBlock(block)
		if !ok || len(bytes.TrimLeft(block[eventFrameSize+len(data):], "\x00")) > 0 {
			return fmt.Errorf("%w: %s has a damaged block at offset %d", ErrCorrupt, name, at)
		}
		if err := events.read(data); err != nil {
			return err
		}
	}
	if events.after != wal.LSN(last) {
		return fmt.Errorf("%w: %s ends at position %d", ErrCorrupt, name, events.after)
	}
	return nil
}

// parseEventBlock returns the data of a block of an events file, and false if the block is corrupt.
func parseEventBlock(b []byte) (data []byte, ok bool) {
	if len(b) < eventFrameSize {
		return nil, false
	}
	end := eventFrameSize + int(binary.LittleEndian.Uint32(b[4:])>>8)
	if end > len(b) || end < eventFrameSize+eventBaseSize || b[4] != eventsFormat {
		return nil, false
	}
	return b[eventFrameSize:end], binary.LittleEndian.Uint32(b) == crc32.Checksum(b[4:end], castagnoli)
}
