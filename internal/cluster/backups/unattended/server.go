package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
)

const (
	shipRetry     = 2 * time.Second
	shipWarnEvery = time.Minute
	endWithin     = 10 * time.Second
)

// LogLock is the file in the data directory that the one shipper of a standalone server's log holds.
const LogLock = "log.lock"

var errOtherShipper = errors.New(`another process ships this log; stop "parley backup log" to let the server take over`)

// Server runs a Keeper beside a standalone store, and ships its log. Its methods accept a nil receiver.
type Server struct {
	keeper   *Keeper
	files    func(*engine.Command) []string
	started  time.Time
	endLimit time.Duration
	attempts shipping.Attempts // to ship the log

	stopKeeping, stopShipping context.CancelFunc
	keeping                   sync.WaitGroup
	finish                    chan struct{} // closed when the store has written its last record
	shipped                   chan error
}

// StartServer returns nil without a Location. files is as in backup.LogOptions, and damaged as in KeeperOptions.
// limit is for ShipEnd; 0 means 10 seconds.
func StartServer(
	c Config, data string, files func(*engine.Command) []string, damaged func() bool, limit time.Duration, logger *slog.Logger,
) (*Server, error) {
	if c.Location == "" {
		return nil, nil //nolint:nilnil // a Server that does nothing
	}
	own, err := engine.ReadIncarnation(vfs.Default, data)
	if err != nil {
		return nil, err
	}
	keys, err := encrypted.Load(c.KeyFile)
	if err != nil {
		return nil, err
	}
	store, err := Open(c.Location)
	if err != nil {
		return nil, fmt.Errorf("--backup-location: %w", err)
	}
	s := &Server{files: files, started: time.Now(), finish: make(chan struct{}), shipped: make(chan error, 1)}
	s.endLimit = cmp.Or(limit, endWithin)
	notes := func() backup.LogNotes { return backup.ReadNotes(vfs.Default, data).Log }
	s.keeper = NewKeeper(KeeperOptions{
		Config: c, Data: data, Store: keys.Wrap(store, data), Logger: logger, Damaged: damaged,
		Incarnation: func() parley.Incarnation { return own }, Leads: func() bool { return true }, Gaps: func() uint64 { return notes().Gaps },
	})
	if notes().Sent.IsZero() { // no log follows the earlier backups
		s.keeper.gap = s.started
	}
	keeping, stopKeeping := context.WithCancel(context.Background())
	sending, stopShipping := context.WithCancel(context.Background())
	s.stopKeeping, s.stopShipping = stopKeeping, stopShipping
	s.keeping.Go(func() { s.keeper.Run(keeping) })
	s.keeping.Go(func() { s.watchShipping(keeping) })
	go func() { s.shipped <- s.ship(sending) }()
	return s, nil
}

// Stats is Keeper.Stats.
func (s *Server) Stats(notes *backup.Notes) Stats {
	if s == nil {
		return Stats{}
	}
	if notes.Log.Sent.IsZero() { // so that the alert also fires if nothing is ever shipped
		notes.Log.Sent = s.started
	}
	return s.keeper.Stats(notes)
}

// StopBackups interrupts a backup, and makes no more. Call it before the store closes.
func (s *Server) StopBackups() {
	if s != nil {
		s.stopKeeping()
		s.keeping.Wait()
	}
}

// ShipEnd ships the rest of the log after the store has closed, and makes a scheduled backup if the log continues none.
func (s *Server) ShipEnd() error {
	if s == nil {
		return nil
	}
	close(s.finish)
	var err error
	select {
	case err = <-s.shipped:
	case <-time.After(s.endLimit):
		err = fmt.Errorf("not finished within %v", s.endLimit)
	}
	s.stopShipping()
	if err == nil {
		err = s.ensureBackup()
	}
	_ = s.keeper.Store.Close() // whatever still uses it was given up
	switch {
	case err == nil:
		s.keeper.Logger.Info("shipped the end of the log")
	case errors.Is(err, errNoBackup):
		s.keeper.Logger.Warn(`the shipped log cannot be restored without a backup; keep the data directory until you have run ` +
			`"parley backup create"`)
	case errors.Is(err, shardlog.ErrGap):
		return fmt.Errorf(`a restore would lack acknowledged messages; keep the data directory until you have run `+
			`"parley backup create": %w`, err)
	case errors.Is(err, errAhead), errors.Is(err, errForeign):
		return fmt.Errorf("cannot ship the end of the log, so keep the data directory: %w", err)
	case errors.Is(err, errOtherShipper):
		s.keeper.Logger.Warn("not shipping the end of the log", "cause", err)
	default:
		return fmt.Errorf("cannot ship the end of the log to --backup-location, so a restore may lack acknowledged messages; "+
			"keep the data directory until the server has run again with access to the location: %w", err)
	}
	return nil
}

var errNoBackup = errors.New("the location has no backup of this store")

// ensureBackup makes a scheduled backup of a closed store that has none, or none since a gap, because a restore needs that to
// use the log. It does not wait for an upload that hangs.
func (s *Server) ensureBackup() error {
	k := s.keeper
	if k.newest.Load() != 0 && k.record.Load() >= k.skipped() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.endLimit)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		b, err := findBackup(ctx, k.Store, nil, anyBackup)
		switch own := b != nil && b.Incarnation == k.Incarnation(); {
		case err != nil || (own && !k.precedesGap(b)):
		case k.Every == 0 && own:
			err = shardlog.ErrGap
		case k.Every == 0:
			err = errNoBackup
		default:
			k.Logger.Info("making a backup before stopping")
			b, err = k.create(ctx)
			if b != nil { // the log continues it, even if it has a damaged file
				err = nil
			}
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("the backup that the log needs has not finished within %v", s.endLimit)
	}
}

// ship returns the result of the first attempt that has seen the end of the log, or that began after it.
func (s *Server) ship(ctx context.Context) error {
	var warned time.Time
	for last := false; ; {
		err := s.shipUntilEnd(ctx, last)
		if err == nil || last || ctx.Err() != nil {
			return err
		}
		if !errors.Is(err, errOtherShipper) && !errors.Is(err, errNotWritable) {
			s.attempts.End(err)
		}
		pause := shipRetry
		if errors.Is(err, errNotWritable) { // the Keeper says why
			pause = askEvery
		} else if time.Since(warned) >= shipWarnEvery {
			warned = time.Now()
			s.keeper.Logger.Warn("cannot ship the log to --backup-location; retrying", "err", err)
		}
		select {
		case <-s.finish:
			last = true
		case <-time.After(pause):
		}
	}
}

var errNotWritable = errors.New("the location is unreachable, or belongs to another store")

func (s *Server) shipUntilEnd(ctx context.Context, last bool) error {
	k := s.keeper
	if last && !k.writable.Load() { // the Keeper may have been stopped before its first look
		again := NewKeeper(k.KeeperOptions)
		again.led = true
		if err := again.look(ctx); err != nil {
			return err
		}
		k = again
	}
	if !k.writable.Load() {
		return errNotWritable
	}
	lock, err := vfs.Default.Lock(filepath.Join(k.Data, LogLock))
	if err != nil {
		return fmt.Errorf("%w: %w", errOtherShipper, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for timing.Sleep(ctx, tick) && k.writable.Load() {
		}
		cancel(errNotWritable)
	})
	err = backup.SendLog(ctx, k.Store, vfs.Default, k.Data, backup.LogOptions{Files: s.files, Finish: s.finish, Logger: k.Logger})
	err = errors.Join(err, context.Cause(ctx), lock.Close())
	cancel(nil)
	watching.Wait()
	return err
}
