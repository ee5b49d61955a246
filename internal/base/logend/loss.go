package logend

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// LossFile is in a data directory from an accepted loss of log records until a start has repeated the lost erasures and
// revocations. It has the timestamp of the last record that was kept, as a line of decimal microseconds.
const LossFile = "LOSS"

// ErrLossPending refuses a store that may lack erasures and revocations, and that would not get them later.
var ErrLossPending = errors.New(`the erasures and revocations that "parley wal accept-loss" gave up are not repeated yet; ` +
	"start the standalone server once")

// ReadLoss returns the timestamp in a data directory's LossFile, and whether there is such a file.
func ReadLoss(fs vfs.FS, data string) (since int64, pending bool, err error) {
	path := fs.PathJoin(data, LossFile)
	f, err := fs.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, false, nil
	} else if err != nil {
		return 0, false, err
	}
	text, err := io.ReadAll(io.LimitReader(f, 64))
	if err := errors.Join(err, f.Close()); err != nil {
		return 0, false, err
	}
	since, err = strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, false, fmt.Errorf("cannot decode %s; write the time of the loss into it, in microseconds since 1970: %w", path, err)
	}
	return since, true, nil
}
