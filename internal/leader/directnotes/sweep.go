package directnotes

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media/userfile"
)

const (
	// lifetime is the age up to which devices resend a message.
	lifetime = 90 * 24 * time.Hour

	sweepFirst = time.Minute // after the start
	sweepEvery = time.Hour
)

// keep deletes a note that has expired or is no longer permitted, and reports whether it stays. Deleting one by
// mistake loses nothing, because the member repeats their request.
func (r *Relay) keep(ctx context.Context, to parley.UserID, n userfile.Note) (bool, error) {
	life := min(lifetime, cmp.Or(chat.SettingsOf(r.service).Retention, lifetime))
	if time.Since(n.At) < life {
		if ok, err := r.permitted(ctx, channelOf(to, n)); ok || err != nil {
			return ok, err
		}
	}
	return false, r.delete(ctx, to, n)
}

// isAbandoned reports whether a note answers a device that has no keys any more, and so only takes the place of other notes.
func (r *Relay) isAbandoned(to parley.UserID, n userfile.Note) bool {
	return !n.IsRequest() && len(chat.KeysOf(r.service).Status(to, n.Answers).SignatureKey) == 0
}

// sweep deletes the notes that nobody would get, and those that a split has given to another shard.
func (r *Relay) sweep(pool *work.Pool, logger *slog.Logger) (pause time.Duration) {
	ctx := pool.Context()
	var first error
	err := r.store.Each(func(to parley.UserID, n userfile.Note) (err error) {
		if pool.Stopping() {
			return parley.Stopping
		}
		if r.directory.IsHome(to) && !r.isAbandoned(to, n) {
			_, err = r.keep(ctx, to, n)
		} else {
			err = r.store.Delete(to, n)
		}
		first = cmp.Or(first, err)
		return ctx.Err()
	})
	if err := cmp.Or(err, first); err != nil && !work.Transient(err) && ctx.Err() == nil {
		logger.Error("cannot delete obsolete direct notes; retrying", "err", err)
	}
	return sweepEvery
}
