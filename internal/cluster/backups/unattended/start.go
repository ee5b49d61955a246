package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/tiering/object"
)

const (
	retryMin = time.Second
	retryMax = 15 * time.Second // at a start
	logEvery = 10 * time.Second
)

// Start is what a server does before it has a store. Set the exported fields before the first call.
type Start struct {
	Config
	Data   string
	Logger *slog.Logger

	mu     sync.Mutex // guards below
	reason string
	logged time.Time
}

// Reason says what the server waits for or does, or is "". It is public, so it names no address and no location.
func (s *Start) Reason() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reason
}

// report sets the reason, and logs it with its details now and then.
func (s *Start) report(reason string, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reason != "" && (reason != s.reason || time.Since(s.logged) >= logEvery) {
		s.logged = time.Now()
		s.Logger.Info(reason, details...)
	}
	s.reason = reason
}

func (s *Start) reportUnreachable(err error) {
	s.report("waiting for the backup location ("+object.Cause(err)+")", "err", err)
}

// logNew reports that a new store is made. An empty mount point looks like a location without backups.
func (s *Start) logNew() {
	if s.RestoreFrom != "" {
		s.Logger.Warn("--restore-from has no backup, so starting without data; unless this is the first start, check the location")
	}
}

// decide is firstStart that waits for a location.
func (s *Start) decide(ctx context.Context, check func(context.Context, object.Store) error) (restore bool, err error) {
	for {
		restore, err = s.firstStart(ctx, check)
		if !errors.Is(err, object.ErrUnavailable) {
			return restore, cmp.Or(ctx.Err(), err)
		}
		if s.reportUnreachable(err); !timing.Sleep(ctx, retryMin) {
			return false, ctx.Err()
		}
	}
}

// retryAfter reports a failed attempt at a restore, and waits for the next. It returns false if ctx has ended.
func (s *Start) retryAfter(ctx context.Context, pause *time.Duration, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	*pause = min(max(2**pause, retryMin), retryMax)
	s.Logger.Warn("the restore was interrupted; this server tries again by itself", "after", *pause, "err", err)
	s.report("the restore was interrupted, and is tried again; see the log")
	return timing.Sleep(ctx, *pause)
}

// logRestored logs the result of a restore, with each decision that it could not repeat.
func (s *Start) logRestored(id string, until time.Time, revocations int, undone []string) {
	s.Logger.Info("restored", "backup", id, "until", until.Format(time.RFC3339Nano), "revocations_repeated", revocations)
	if revocations > 0 {
		s.Logger.Info("later deletions, bans and revocations were repeated; to undo a deletion, see docs/operate/backup.md#undoing-a-deletion")
	}
	for _, what := range undone {
		// The decision is in the message, because the log limits how often one message is repeated.
		s.Logger.Warn(fmt.Sprint("undone by the restore: ", what))
	}
	if s.Every == 0 {
		s.Logger.Warn(`nothing after the restore can be restored until there is a new backup; run "parley backup create", or set --backup-every`)
	}
}
