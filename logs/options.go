package logs

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"time"

	"github.com/parleychat/parley/engine"
)

// Options configure a store. A zero field selects its default, and the defaults suit a small program.
// A duration must be between a second and 100 years.
type Options struct {
	// EraseWithin is how soon the data of trimmed and deleted records leaves the disk. Erasing rewrites files in
	// the background, so it needs an open store and free space, and a shorter time costs more I/O. Default 7 days.
	// In the cold tier it takes ColdKeep longer, and up to two minutes more.
	EraseWithin time.Duration

	// WarmAfter is the age after which records move to the warm tier: compressed local files that are no
	// longer compacted. Default 30 days, or ColdAfter if that is less.
	WarmAfter time.Duration

	// ColdLocation enables the cold tier, to which warm files move. It is a directory, or a URL such as
	// "s3://bucket/prefix?region=eu-central-1" that is used with the usual AWS credentials. Cold records
	// are read like any others. Once there are some, Open needs this option. It must be outside the store's directory.
	ColdLocation string

	// ColdAfter is the age after which records move to ColdLocation. Default 365 days, or WarmAfter if that is more.
	ColdAfter time.Duration

	// ColdKeep is how long a file stays in ColdLocation after erasing has replaced it. Backups refer to these
	// files, so an older backup may be unable to read its cold records. If you keep no backups, a second is
	// enough. Default 30 days.
	ColdKeep time.Duration

	// WriteBufferSize is the size in bytes of a memtable, and of a file of the write-ahead log. There are up to four
	// of each. Larger ones make sustained writing faster. Writes return ErrDiskFull while less than eight
	// times this size is free. From 6 MiB, the default, to 1 GiB.
	WriteBufferSize int

	// CacheSize is the memory in bytes for recently used logs and records. Default 64 MiB, at least 8 MiB.
	// Other records are read through the page cache of the operating system.
	CacheSize int

	// Logger receives reports of recovery and background work. By default, warnings and errors go to standard
	// error. There are none in normal use.
	Logger *slog.Logger
}

const day = 24 * time.Hour

func (o *Options) check() error {
	const century = 36525 * day
	switch {
	case o.ColdAfter != 0 && o.ColdLocation == "":
		return fmt.Errorf("%w: ColdAfter needs ColdLocation", ErrInvalidOptions)
	case o.ColdKeep != 0 && o.ColdLocation == "":
		return fmt.Errorf("%w: ColdKeep needs ColdLocation", ErrInvalidOptions)
	case o.ColdAfter > 0 && o.ColdAfter < o.WarmAfter:
		return fmt.Errorf("%w: ColdAfter (%v) must be at least WarmAfter (%v)", ErrInvalidOptions, o.ColdAfter, o.WarmAfter)
	}
	return errors.Join(
		checkRange("EraseWithin", o.EraseWithin, time.Second, century),
		checkRange("WarmAfter", o.WarmAfter, time.Second, century),
		checkRange("ColdAfter", o.ColdAfter, time.Second, century),
		checkRange("ColdKeep", o.ColdKeep, time.Second, century),
		checkRange("WriteBufferSize", o.WriteBufferSize, 6<<20, 1<<30),
		checkRange("CacheSize", o.CacheSize, 8<<20, math.MaxInt),
	)
}

func checkRange[T int | time.Duration](name string, value, least, most T) error {
	switch {
	case value != 0 && value < least:
		return fmt.Errorf("%w: %s (%v) must be at least %v", ErrInvalidOptions, name, value, least)
	case value > most:
		return fmt.Errorf("%w: %s (%v) must be at most %v", ErrInvalidOptions, name, value, most)
	}
	return nil
}

// forEngine returns the engine's options. The caller must close their Archive, if there is one.
func (o *Options) forEngine() (e engine.Options, err error) {
	if err := o.check(); err != nil {
		return e, err
	}
	e = engineSizes(o.WriteBufferSize, o.CacheSize)
	e.EraseWithin = cmp.Or(min(o.EraseWithin, math.MaxInt64/4), 7*day) // the engine multiplies it
	e.ArchiveAfter = cmp.Or(o.ColdAfter, max(365*day, o.WarmAfter))
	e.ArchiveKeep = cmp.Or(o.ColdKeep, 30*day)
	e.SealAfter = cmp.Or(o.WarmAfter, min(30*day, e.ArchiveAfter))
	e.SealEvery = min(7*day, e.SealAfter/4)
	e.Logger = cmp.Or(o.Logger, slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if o.ColdLocation != "" {
		cold, err := openLocation(o.ColdLocation)
		if err != nil {
			return e, fmt.Errorf("cannot open ColdLocation: %w", err)
		}
		e.Archive = coldStore{cold, o.ColdLocation}
	}
	return e, nil
}
