package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/tiering/object"
)

// withoutLocation is the way out for an operator whose location cannot be read.
const withoutLocation = "start once without that setting to repeat only those in the data directory"

// AfterLossDue reports whether AfterLoss has anything to do.
func (s *Start) AfterLossDue() bool { return s.Location != "" && s.has(logend.LossFile) }

// AfterLoss adds the uploaded erasures and revocations to those of the data directory, which may have lost some together
// with its log. The store repeats them when it opens. AfterLoss waits for the location, because there is no second chance.
func (s *Start) AfterLoss(ctx context.Context) error {
	since, _, err := logend.ReadLoss(vfs.Default, s.Data)
	if err != nil {
		return err
	}
	notes := backup.ReadNotes(vfs.Default, s.Data)
	backedUp := !notes.Newest.IsZero()
	if !backedUp && notes.Log.Sent.IsZero() && isMissing(s.Location) {
		s.Logger.Warn("the directory of --backup-location does not exist, so no uploaded erasure or revocation is repeated")
		return nil
	}
	uploaded, err := s.readDecisions(ctx, backedUp)
	if errors.Is(err, object.ErrUnavailable) {
		s.Logger.Warn("waiting for the erasures and revocations at --backup-location after an accepted loss; "+
			"if it stays unreachable, "+withoutLocation, "err", err)
	}
	for errors.Is(err, object.ErrUnavailable) {
		if s.reportUnreachable(err); !timing.Sleep(ctx, retryMin) {
			return ctx.Err()
		}
		uploaded, err = s.readDecisions(ctx, backedUp)
	}
	if err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("cannot read the erasures and revocations at --backup-location after an accepted loss; "+
			withoutLocation+": %w", err))
	}
	erasures, erasuresErr := addErasures(s.Data, uploaded.Erased)
	revocations, err := addRevocations(s.Data, uploaded.Revocations, since)
	if erasures+revocations > 0 {
		s.Logger.Warn("the data directory lacks erasures or revocations that --backup-location has; repeating those, "+
			"but any that were lost before their upload stay undone", "erasures", erasures, "revocations", revocations)
	}
	return errors.Join(erasuresErr, err)
}

// readDecisions refuses a location that is missing, or has no backup although the server has made one.
func (s *Start) readDecisions(ctx context.Context, backedUp bool) (d backup.Decisions, err error) {
	if isMissing(s.Location) {
		return d, fmt.Errorf("the directory does not exist; %w", errUnmounted)
	}
	keys, err := encrypted.Load(s.KeyFile)
	if err != nil {
		return d, err
	}
	err = withLocation(s.Location, func(store object.Store) (err error) {
		if err := object.ProbeList(ctx, store); err != nil {
			return err
		}
		store = keys.Wrap(store, "")
		if empty, err := backup.IsEmpty(ctx, store); err != nil {
			return err
		} else if empty && backedUp {
			return fmt.Errorf("it has no backup, but this server has made one; %w", errUnmounted)
		}
		d, err = backup.ReadDecisions(ctx, store)
		return err
	})
	return d, err
}

func addErasures(data string, uploaded []parley.Erasure) (added int, _ error) {
	dir := filepath.Join(data, parley.ErasuresFolder)
	for _, e := range uploaded {
		path := filepath.Join(dir, e.String())
		if _, err := os.Stat(path); err == nil {
			continue
		}
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			return added, err
		}
		added++
	}
	if added == 0 {
		return 0, nil
	}
	return added, errors.Join(durable.SyncDir(vfs.Default, dir), durable.SyncDir(vfs.Default, data))
}

func addRevocations(data string, uploaded []string, since int64) (added int, _ error) {
	entries, _, err := revocation.OnRecord(vfs.Default, data, since)
	if err != nil {
		return 0, err
	}
	local := make(map[string]bool, len(entries))
	for i := range entries {
		local[entries[i].String()] = true
	}
	uploaded = slices.DeleteFunc(uploaded, func(entry string) bool { return local[entry] || revocation.Before(entry, since) })
	text, err := revocation.ReadFile(vfs.Default, data)
	if err != nil || len(uploaded) == 0 {
		return 0, err
	}
	text = append(text, revocation.Lines(uploaded)...)
	return len(uploaded), durable.Replace(vfs.Default, filepath.Join(data, revocation.File), ".new", durable.Bytes(text))
}
