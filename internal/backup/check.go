package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// inspection is the result of reading a file once. The hash of a copy proves only that it equals what was read, so the
// file is also checked against its own checksums.
type inspection struct {
	sum      string // SHA-256, as in File
	recorded string // in an attachment's record, the SHA-256 of the attachment; "" if it has none
	damage   error  // an engine.ErrCorrupt, or nil
}

// inspectBuffer is the most that inspect reads at once, except for larger blocks.
const inspectBuffer = 64 << 10

// inspect reads the size bytes of the file with a path in the backup. Its error is that of r.
func inspect(name string, r io.Reader, size int64) (found inspection, err error) {
	sum, rest := sha256.New(), &io.LimitedReader{R: r, N: size}
	content := bufio.NewReaderSize(io.TeeReader(rest, sum), int(min(size, inspectBuffer)))
	switch {
	case isAttachmentRecord(name):
		found.recorded, err = readRecordedSum(content)
	case name == keysFile:
		err = readJSON(content, new(json.RawMessage))
	default:
		err = engine.CheckSnapshotFile(name, content, size)
	}
	if errors.Is(err, engine.ErrCorrupt) {
		found.damage, err = err, nil
	}
	if err == nil {
		_, err = io.Copy(io.Discard, content)
	}
	if err != nil || rest.N > 0 {
		return found, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	found.sum = hex.EncodeToString(sum.Sum(nil))
	return found, nil
}

// jsonMax limits the JSON files that are checked. Parley's own are far smaller.
const jsonMax = 64 << 20

// readJSON is the only check of a JSON file, which has no checksum.
func readJSON(r io.Reader, to any) error {
	text, err := io.ReadAll(io.LimitReader(r, jsonMax))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, to); err != nil {
		return fmt.Errorf("%w: invalid JSON: %w", engine.ErrCorrupt, err)
	}
	return nil
}

// readRecordedSum returns the SHA-256 that an attachment's record has for it, or "".
func readRecordedSum(record io.Reader) (string, error) {
	var fields struct {
		SHA256 []byte `json:"sha256"`
	}
	if err := readJSON(record, &fields); err != nil || len(bytes.Trim(fields.SHA256, "\x00")) == 0 {
		return "", err
	}
	return hex.EncodeToString(fields.SHA256), nil
}

// recordedSum is readRecordedSum for an attachment in a data directory. It returns "" if the record cannot be read.
func recordedSum(disk vfs.FS, data, attachment string) string {
	record, err := disk.Open(disk.PathJoin(data, attachment+attachmentRecord))
	if err != nil {
		return ""
	}
	defer func() { _ = record.Close() }() // it was only read
	sum, _ := readRecordedSum(record)     // the record is checked when it is copied itself
	return sum
}

// compareSums returns an engine.ErrCorrupt if the SHA-256 of an attachment and the recorded one are known, and differ.
func compareSums(actual, recorded string) error {
	if actual == "" || recorded == "" || actual == recorded {
		return nil
	}
	return fmt.Errorf("%w: the attachment has the SHA-256 %s, but %s is on record", engine.ErrCorrupt, actual, recorded)
}

// isAttachment reports whether a path in a backup is media/DAY/ID.
func isAttachment(name string) bool {
	dir, ok := strings.CutPrefix(path.Dir(name), "media/")
	if !ok || path.Ext(name) != "" {
		return false
	}
	_, err := time.Parse(time.DateOnly, dir)
	return err == nil
}

func isAttachmentRecord(name string) bool {
	attachment, ok := strings.CutSuffix(name, attachmentRecord)
	return ok && isAttachment(attachment)
}
