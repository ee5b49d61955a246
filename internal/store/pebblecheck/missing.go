package pebblecheck

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// checkUnused fails if a directory without a current manifest has data. Pebble would create a store there, replay the old
// logs into it, and delete the tables.
func checkUnused(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	for _, name := range names {
		if strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".log") {
			return &CorruptError{Path: dir, Reason: "its marker.manifest file is missing"}
		}
	}
	return err
}

// firstSequence is the sequence number of a new store's first write.
const firstSequence = 10

// checkLogsFollow fails if writes are missing between a manifest and the oldest log. Pebble would apply the later ones without them.
func checkLogsFollow(fs vfs.FS, dir, path string, manifest []byte) error {
	logs, err := wal.Scan(wal.Dir{FS: fs, Dirname: dir})
	if err != nil {
		return err
	}
	for _, log := range logs {
		var first uint64 // a batch begins with its sequence number
		r := log.OpenForRead()
		batch, _, err := r.NextRecord()
		if err == nil {
			err = binary.Read(batch, binary.LittleEndian, &first)
		}
		if err := r.Close(); err != nil {
			return err
		}
		if err == io.EOF { //nolint:errorlint // the log is empty; Logs reports other errors
			continue
		}
		if first > max(lastSequence(manifest)+1, firstSequence) {
			return &CorruptError{Path: path, Reason: "it is an older copy, or a .log file beside it is missing"}
		}
		break
	}
	return nil
}

// The fields with which a record of a manifest begins. The comparer's name is a string, and the others are varints.
const (
	tagComparer     = 1
	tagLogNumber    = 2
	tagNextFile     = 3
	tagLastSequence = 4
)

// lastSequence returns the last sequence number that had been assigned when a manifest was last written.
func lastSequence(manifest []byte) (last uint64) {
	for records := record.NewReader(bytes.NewReader(manifest), 0); ; {
		r, err := records.Next()
		if err != nil {
			return last
		}
		edit, _ := io.ReadAll(r) // the start of a torn record only makes the check more lenient
		for len(edit) > 0 {
			tag := edit[0]
			value, n := binary.Uvarint(edit[1:])
			edit = edit[1+max(n, 0):]
			switch tag {
			case tagComparer:
				edit = edit[min(value, uint64(len(edit))):]
			case tagLogNumber, tagNextFile:
			case tagLastSequence:
				last = max(last, value)
			default:
				edit = nil
			}
		}
	}
}
