package engine

import "errors"

// Errors of an engine. They are matched with errors.Is.
var (
	// ErrCorrupt reports durable bytes that contradict each other. Retrying
	// does not help; the message says where and what to do.
	ErrCorrupt = errors.New("engine: corrupt")

	// ErrLogLost reports a log that ends before the cut or a committed record: its files were lost or
	// replaced by an older copy. The store must not be opened, for sequences
	// would be given twice.
	ErrLogLost = errors.New("engine: log ends before the checkpoint")

	// ErrLocked reports a folder that another process has open.
	ErrLocked = errors.New("engine: data directory is in use by another process")

	// ErrRestoring reports a folder into which a backup is being restored, or was until
	// that broke off. Restoring it again goes on there.
	ErrRestoring = errors.New("engine: a restore into this directory did not finish; run it again")

	// ErrNoArchive reports a store that has pages in an archive, and was opened without it
	// (Options.Archive).
	ErrNoArchive = errors.New("engine: the store has archived segments, but no archive is configured; set --archive (Options.Archive)")

	// ErrFailed reports that a write failed and the engine has ended. What was
	// not done may or may not be there after Open.
	ErrFailed = errors.New("engine: failed")

	// ErrClosed reports a use after Close.
	ErrClosed = errors.New("engine: closed")

	// ErrLost reports a batch that the log will never commit. It may be
	// appended again.
	ErrLost = errors.New("engine: batch lost by the log")
)

// errMissing marks an ErrCorrupt that a catalogue without its newest writes can cause.
var errMissing = errors.New("is missing")

// errStalled ends a wait in manual mode that would be for ever: no step works,
// mostly because the disk is full.
var errStalled = errors.New("engine: stalled: no remaining step can make progress; the disk may be full")
