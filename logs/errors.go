package logs

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// These errors are returned with details. Test for them with [errors.Is].
var (
	// ErrInvalidName means that a log's name is empty or longer than MaxNameSize. It also refuses a name
	// with the same 128-bit hash as an existing one, which does not happen by chance.
	ErrInvalidName = errors.New("logs: invalid log name")

	// ErrTooLarge means that a record is longer than MaxRecordSize.
	ErrTooLarge = errors.New("logs: record is too large")

	// ErrConflict means that a log's last sequence is not the one that an append required.
	ErrConflict = errors.New("logs: sequence conflict")

	// ErrTrimmed means that the next record of Read or Follow was trimmed or deleted.
	ErrTrimmed = errors.New("logs: record was trimmed")

	// ErrBeyondEnd means that Read or Follow was to start after the log's next sequence. The caller has then seen
	// records that the store lacks, as after a restore, and new records will get their sequences.
	ErrBeyondEnd = errors.New("logs: sequence is beyond the end of the log")

	// ErrDiskFull means that the disk is full, or nearly so. Reads still work, and writes resume once there is space.
	ErrDiskFull = errors.New("logs: disk is full")

	// ErrClosed means that the store was closed.
	ErrClosed = errors.New("logs: store is closed")

	// ErrLocked means that the directory is already open, in this process or another.
	ErrLocked = errors.New("logs: directory is in use")

	// ErrNotStore means that the directory holds something else, such as a chat server's data.
	ErrNotStore = errors.New("logs: not a log store")

	// ErrInvalidOptions means that an option is out of range or missing, or that a location cannot be used.
	ErrInvalidOptions = errors.New("logs: invalid options")

	// ErrCorrupt means that stored data is damaged or missing.
	ErrCorrupt = errors.New("logs: data is corrupt")

	// ErrFailed means that a disk write failed, and that the store accepts no more. Close it and open it again.
	ErrFailed = errors.New("logs: store has failed")

	// ErrNoBackup means that Restore did not find the backup.
	ErrNoBackup = errors.New("logs: no such backup")

	// ErrNotEmpty means that the directory for Restore has other files.
	ErrNotEmpty = errors.New("logs: directory is not empty")

	// ErrRestoring means that a restore into the directory has not finished. If it was interrupted, call Restore again.
	ErrRestoring = errors.New("logs: restore is incomplete")
)

var translations = []struct{ from, to error }{
	{parley.DiskFull, ErrDiskFull},
	{syscall.ENOSPC, ErrDiskFull},
	{engine.ErrLocked, ErrLocked},
	{engine.ErrOtherMachine, ErrNotStore},
	{engine.ErrCorrupt, ErrCorrupt},
	{engine.ErrLogLost, ErrCorrupt},
	{wal.ErrCorrupt, ErrCorrupt},
	{segment.ErrCorrupt, ErrCorrupt},
	{object.ErrCorrupt, ErrCorrupt},
	{backup.ErrDamaged, ErrCorrupt},
	{backup.ErrNone, ErrNoBackup},
	{engine.ErrRestoring, ErrRestoring},
	{engine.ErrFailed, ErrFailed},
}

// translate adds this package's errors to one from a lower package.
func translate(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, engine.ErrClosed):
		return ErrClosed
	case errors.Is(err, engine.ErrNoArchive):
		return fmt.Errorf("%w: the store has records in the cold tier; set ColdLocation", ErrInvalidOptions)
	case errors.Is(err, wal.ErrCorrupt):
		err = walError{err}
	case kv.IsCorruption(err) && !errors.Is(err, ErrCorrupt):
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	for _, t := range translations {
		if errors.Is(err, t.from) && !errors.Is(err, t.to) {
			err = fmt.Errorf("%w: %w", t.to, err)
		}
	}
	return err
}

// walError omits the advice to run a command that reads only a chat server's data.
type walError struct{ cause error }

// Error implements error.
func (e walError) Error() string {
	return strings.ReplaceAll(e.cause.Error(), "check it with `parley verify`, then ", "")
}

// Unwrap returns the original error.
func (e walError) Unwrap() error { return e.cause }

// catalogueDamaged reports whether engine.Open failed on a missing or invalid file of the catalogue, and not on a
// system call. Pebble has no error value that covers these cases.
func catalogueDamaged(err error) bool {
	if err == nil || !strings.Contains(err.Error(), ": catalogue: ") {
		return false
	}
	errno, system := errors.AsType[syscall.Errno](err)
	return !system || errno == syscall.ENOENT
}

func checkName(name string) error {
	if name == "" || len(name) > MaxNameSize {
		return fmt.Errorf("%w: it has %d bytes, and must have 1 to %d", ErrInvalidName, len(name), MaxNameSize)
	}
	return nil
}
