package pebblecheck

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"path"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// File checks one file of a checkpoint, which it reads in order. It returns a *CorruptError or the error of r. Files that
// hold no data pass unread.
func File(name string, r io.Reader, size int64) error {
	switch base := path.Base(name); {
	case strings.HasSuffix(base, ".sst"):
		return checkInMemory(name, r, size, checkTable)
	case strings.HasSuffix(base, ".log"):
		return checkLog(name, r, size)
	case strings.HasPrefix(base, "MANIFEST-"):
		return checkManifest(name, r)
	case strings.HasPrefix(base, "OPTIONS-"):
		return checkInMemory(name, r, size, checkOptions)
	}
	return nil
}

// IsUnreadableRecord reports whether an error says that a record of a manifest or log is corrupt.
func IsUnreadableRecord(err error) bool {
	return errors.Is(err, record.ErrInvalidChunk) || errors.Is(err, record.ErrZeroedChunk) || errors.Is(err, record.ErrUnexpectedEOF)
}

func checkInMemory(name string, r io.Reader, size int64, check func([]byte) error) error {
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	if err := check(b); err != nil {
		return &CorruptError{Path: name, Reason: err.Error()}
	}
	return nil
}

// checkTable needs the whole table, because only the index at its end says where its blocks are.
func checkTable(b []byte) error {
	file, err := sstable.NewSimpleReadable(vfs.NewMemFile(b))
	if err != nil {
		return err
	}
	table, err := sstable.NewReader(context.Background(), file, sstable.ReaderOptions{})
	if err != nil {
		return errors.Join(err, file.Close())
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}

// checkOptions finds the changes for which Pebble would refuse the store. The file has no checksum.
func checkOptions(b []byte) error {
	return pebble.DefaultOptions().CheckCompatibility("", string(b))
}

// checkManifest accepts no torn record, because a checkpoint has none in its manifest.
func checkManifest(name string, r io.Reader) error {
	for records := record.NewReader(r, 0); ; {
		at := records.Offset()
		edit, err := records.Next()
		if err == nil {
			_, err = io.Copy(io.Discard, edit)
		}
		switch {
		case IsUnreadableRecord(err):
			return unreadable(name, at)
		case err == io.EOF: //nolint:errorlint // a lost connection can wrap io.EOF
			return nil
		case err != nil:
			return err
		}
	}
}

// A log has the blocks of a manifest, but the headers of its chunks are longer: those of the types 5 to 8 also have the
// log's number, and those of the types 9 to 12 a synced offset too. The checksum covers the chunk from its type on.
const (
	typeAt           = 6
	numberedHeader   = 11
	syncOffsetHeader = 19
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checkLog does not use Pebble's reader, which takes most corruption for a torn write. A checkpoint copies a log that
// is being written, so the file may end inside a chunk, but every whole chunk must be valid.
func checkLog(name string, r io.Reader, size int64) error {
	buffer := make([]byte, blockSize)
	for start := int64(0); start < size; start += blockSize {
		block := buffer[:min(blockSize, size-start)]
		if _, err := io.ReadFull(r, block); err != nil {
			return err
		}
		rest := afterChunks(block)
		isPadding := len(rest) < syncOffsetHeader && len(bytes.TrimLeft(rest, "\x00")) == 0
		isLast := start+int64(len(block)) == size
		if isPadding || (isLast && endsLog(rest)) {
			continue
		}
		return unreadable(name, start+int64(len(block)-len(rest)))
	}
	return nil
}

// afterChunks returns what follows the valid chunks of a log's block.
func afterChunks(b []byte) []byte {
	for {
		size := chunkSize(b)
		if size == 0 || size > len(b) || !hasSum(b, crc32.Checksum(b[typeAt:size], castagnoli)) {
			return b
		}
		b = b[size:]
	}
}

// chunkSize returns the size that the header of a log's chunk states, or 0 if b does not begin with a header.
func chunkSize(b []byte) int {
	if len(b) < numberedHeader {
		return 0
	}
	length := int(binary.LittleEndian.Uint16(b[4:]))
	switch b[typeAt] {
	case 5, 6, 7, 8:
		return numberedHeader + length
	case 9, 10, 11, 12:
		return syncOffsetHeader + length
	}
	return 0
}

// hasSum reports whether a chunk's header has a CRC, in the masked form that Pebble stores.
func hasSum(chunk []byte, crc uint32) bool {
	return binary.LittleEndian.Uint32(chunk) == (crc>>15|crc<<17)+0xa282ead8
}

// endsLog reports whether the last bytes of a log are the trailer of a closed one, or the start of a chunk.
func endsLog(b []byte) bool {
	if len(b) < syncOffsetHeader {
		return true
	}
	if chunkSize(b) <= len(b) {
		return false
	}
	crc := uint32(0)
	for i := typeAt; i < len(b); i++ {
		crc = crc32.Update(crc, castagnoli, b[i:i+1])
		if hasSum(b, crc) { // the chunk is whole, and its length is corrupt
			return false
		}
	}
	return true
}
