package backup

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/tiering/object"
)

// RevocationRules are Rules that can also repeat the revocations, bans, blocks and removals that
// came after the restored data.
type RevocationRules interface {
	// RevokeAgain is called last, with entries of the list in order. It sets done.Revocations and
	// adds to done.NotKept. If there are holds, it is also called with those before users are erased.
	RevokeAgain(ctx context.Context, dir string, done *Restored, entries []string) error
}

// holds returns the last entry about the hold of each conversation, unless it is older than the restored data.
// SkipRevocations leaves out only the releases.
func (r *restore) holds(ctx context.Context, since time.Time, o RestoreOptions) (last []string, _ error) {
	names, err := noticesOf(ctx, r.store, revocation.Prefix)
	slices.Sort(names)
	for _, e := range revocation.Holds(revocation.ParseAll(names), !o.SkipRevocations) {
		if e.At >= since.UnixMicro() {
			last = append(last, e.String())
		}
	}
	return last, err
}

// holdAgain is revokeAgain for only the holds.
func (r *restore) holdAgain(ctx context.Context, done *Restored, o RestoreOptions) error {
	rules, ok := o.Rules.(RevocationRules)
	if !ok {
		return nil
	}
	holds, err := r.holds(ctx, oldestShard(done.Backup, done.Until), o)
	if err != nil || len(holds) == 0 {
		return err
	}
	if err := r.write(replayFile, ""); err != nil {
		return err
	}
	return rules.RevokeAgain(ctx, r.dir, done, holds)
}

func (r *restore) revokeAgain(ctx context.Context, done *Restored, rules RevocationRules) error {
	names, err := noticesOf(ctx, r.store, revocation.Prefix)
	if err != nil || len(names) == 0 {
		return err
	}
	users, err := erasuresOf(ctx, r.store)
	if err != nil {
		return err
	}
	erased := make(map[[16]byte]bool, len(users))
	for i := range users {
		erased[users[i].User] = true
	}
	since := oldestShard(done.Backup, done.Until)
	names = slices.DeleteFunc(names, func(name string) bool {
		e, ok := revocation.Parse(name)
		if !ok {
			done.NotKept = append(done.NotKept, name+": this release cannot read the entry")
		}
		return !ok || e.At < since.UnixMicro() || e.Obsolete(erased)
	})
	if len(names) == 0 {
		return nil
	}
	if err := r.write(replayFile, ""); err != nil {
		return err
	}
	slices.Sort(names)
	return rules.RevokeAgain(ctx, r.dir, done, names)
}

// oldestShard returns the earliest among a time and the newest timestamps of a backup's shards.
func oldestShard(b *Backup, at time.Time) time.Time {
	for _, s := range b.Shards {
		if s.Newest.Before(at) {
			at = s.Newest
		}
	}
	return at
}

// sweepRevocations deletes the expiring entries that no restore would repeat, once the server
// has dropped them too, and so does not upload them again.
func (p *pruning) sweepRevocations(ctx context.Context) error {
	if len(p.reaches) == 0 {
		return nil
	}
	dropped := p.o.Now().Add(-revocation.KeptFor - 2*24*time.Hour)
	before := slices.MinFunc(append(p.reaches, dropped), time.Time.Compare).UnixMicro()
	var expired []string
	for info, err := range p.store.List(ctx, revocation.Prefix) {
		if err != nil {
			return err
		}
		if revocation.Expired(strings.TrimPrefix(info.Name, revocation.Prefix), before) {
			expired = append(expired, info.Name)
		}
	}
	p.done.Objects += len(expired)
	return each(ctx, len(expired), func(ctx context.Context, i int) error { return p.delete(ctx, expired[i]) })
}

// ReadRevocations returns the names of the objects that record the erasures, revoked API keys and
// other revocations of a standalone data directory or a snapshot.
func ReadRevocations(disk vfs.FS, dir string) ([]string, error) {
	return (&noticeSender{fs: disk, dir: dir}).noted(context.Background())
}

// SendRevocations reads everything once in readAllEvery. In between it reads what is at most
// readRecent old.
const (
	readAllEvery = 5 * time.Minute
	readRecent   = time.Minute
)

// SendRevocations is SendLog without the log, so it also works for a cluster. read returns names
// like those of ReadRevocations, and may leave out what is older than since. Unless o.Once is
// set, read is called again after an error that matches parley.Unavailable.
func SendRevocations(ctx context.Context, s object.Store, read func(since time.Time) ([]string, error), o LogOptions) error {
	every, logger, sender := cmp.Or(o.Every, 2*time.Second), cmp.Or(o.Logger, slog.Default()), noticeSender{store: s}
	for complete := (time.Time{}); ; {
		now, since := time.Now(), time.Time{}
		if now.Sub(complete) < readAllEvery {
			since = now.Add(-every - readRecent)
		}
		names, err := read(since)
		if err == nil {
			err = sender.put(ctx, names)
		}
		switch {
		case o.Once:
			return err
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, object.ErrUnavailable), errors.Is(err, parley.Unavailable):
			logger.Warn("cannot upload revocations; retrying", "err", err)
			complete = time.Time{}
		case err != nil:
			return err
		case since.IsZero():
			complete = now
		}
		select {
		case <-time.After(every):
		case <-ctx.Done():
			return nil
		}
	}
}
