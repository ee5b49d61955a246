package wal

import (
	"cmp"
	"crypto/rand"
	"io"
	"log/slog"
	"time"

	"github.com/parleychat/parley/internal/base/walsize"
)

// Options tune a log. The zero value is ready for production, but for From: whoever calls
// Trim must set it.
type Options struct {
	// FileSize is how large each file is made, in bytes, once and for all.
	// Larger files are recycled less often; with Retain it is also the size of
	// each buffer. Default 64 MiB, at least 64 KiB.
	FileSize int

	// FirstFileSize, if it is less than FileSize, is that of the file which Open makes and
	// waits for. A batch that is too large for it gets ErrFull until the next file is ready.
	FirstFileSize int

	// Elastic, which a cluster node sets, makes FileSize only the largest size. It is ignored with Retain.
	Elastic *walsize.Log

	// FilesMax bounds the files that hold records not yet trimmed, together
	// with those kept for recycling. When all are in use and the last is full,
	// Append refuses with ErrFull. Open begins one even past it, so that whoever opens can
	// trim. Default 6, at least 3.
	FilesMax int

	// BatchMax bounds one batch of Append and one frame, in bytes with 4 a
	// record. Default 4 MiB or a quarter of FileSize, whichever is less.
	BatchMax int

	// From is the first record that the caller still needs. Older ones are not
	// replayed, and files that hold nothing else may be missing. After Trim(n) it
	// must be n+1. Default 1.
	From LSN

	// Replay receives, during Open and in order, every group of records from
	// From on. An error of its ends Open.
	Replay func(Group) error

	// Progress is called during Open, from its goroutine, every 16 MiB or so with
	// the bytes of log files that were replayed and those that there are.
	Progress func(done, total int64)

	// Checked is called once during Open, after the files were read and found usable and
	// before any is changed. If torn is set, an invalid last frame is about to be dropped and
	// its LSNs will be used again. Usually a crash interrupted its write, but it may have
	// been committed and damaged later. An error ends Open.
	Checked func(torn bool) error

	// SealAfter is the idle time after which an empty frame is written, at the latest after
	// twice that. Damage to the frame before it is then reported as corruption and not dropped
	// as a torn write. Default 100 ms; negative: never. A log in manual mode is not sealed.
	SealAfter time.Duration

	// Commit receives, in order and from one goroutine, every group that has
	// become durable since Open. While it runs nothing else is written.
	Commit func(Group)

	// Failed is called once, before any waiter is told, when a write or a sync
	// failed and the log has ended. It must not wait, nor close the log.
	Failed func(error)

	// Retain keeps the buffer of a file readable until Trim has passed it.
	// Without it a group may be read only inside Replay and Commit.
	Retain bool

	// Buffered writes through the page cache, with a sync each, where otherwise
	// O_DIRECT and O_DSYNC are used. It costs 6 to 25 times the CPU per byte.
	Buffered bool

	// Manual starts no goroutine: whoever opened the log calls Step, and what is
	// done, in which order, depends on nothing but the calls. It is for
	// simulators. Wait, AppendWait and Close do the steps that they need.
	Manual bool

	// Random is what the epochs of files are read from. Default crypto/rand.
	Random io.Reader

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	embedded bool // see SetEmbedded
}

const (
	fileSizeMin = 64 << 10
	filesMaxMin = 3
)

func (o Options) withDefaults() Options {
	if o.FileSize == 0 {
		o.FileSize = 64 << 20
	}
	o.FileSize = alignUp(max(o.FileSize, fileSizeMin))
	o.FirstFileSize = min(alignUp(max(cmp.Or(o.FirstFileSize, o.FileSize), fileSizeMin)), o.FileSize)
	if o.Retain {
		o.Elastic = nil
	}
	if o.Elastic != nil {
		o.FirstFileSize = alignUp(max(o.FileSize/elasticRange, fileSizeMin))
	}
	if o.FilesMax == 0 {
		o.FilesMax = 6
	}
	o.FilesMax = max(o.FilesMax, filesMaxMin)
	if o.BatchMax == 0 {
		o.BatchMax = 4 << 20
	}
	o.BatchMax = min(o.BatchMax, o.FileSize/4)
	if o.SealAfter == 0 {
		o.SealAfter = 100 * time.Millisecond
	}
	o.From = max(o.From, 1)
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return o
}
