package unattended

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// Decides reports whether the settings have a say in the first start of an empty server or cluster.
func (c *Config) Decides() bool { return c.Location != "" || c.RestoreFrom != "" }

// firstStart decides whether an empty server or cluster is restored, or starts a new store. It must do neither after
// an error, and may ask again if that matches object.ErrUnavailable. check examines the location of a restore.
func (c *Config) firstStart(ctx context.Context, check func(context.Context, object.Store) error) (restore bool, err error) {
	switch {
	case c.RestoreFrom != "" && isMissing(c.RestoreFrom):
		return false, fmt.Errorf("the directory of --restore-from (%s) does not exist; check that it is mounted, "+
			"or create it if this is the first start", c.RestoreFrom)
	case time.Until(c.RestoreTo) > clockSlack:
		return false, fmt.Errorf("--restore-to (%s) is in the future; correct it, or remove it to restore the latest data",
			c.RestoreTo.UTC().Format(time.RFC3339Nano))
	}
	latest := ""
	if c.Location != "" {
		latest, err = latestID(ctx, c.Location)
		if err != nil {
			return false, fmt.Errorf("cannot read --backup-location, which may have the backups of this empty server: %w", err)
		}
	}
	if c.RestoreFrom == "" {
		if latest != "" {
			err = fmt.Errorf("--backup-location has the backups of another server or cluster (the latest is %s), and this one is new and empty; "+
				"to restore them, set --restore-from to that location, and to start without them, choose another --backup-location", latest)
		}
		return false, err
	}
	source := latest
	if c.RestoreFrom != c.Location {
		source, err = latestID(ctx, c.RestoreFrom)
	}
	switch {
	case err != nil:
		return false, fmt.Errorf("cannot read --restore-from: %w", err)
	case source == "" && c.RestoreFrom == c.Location && c.RestoreTo.IsZero():
		return false, nil
	case source == "":
		return false, errors.New("--restore-from has no backup; correct it, or remove the --restore settings to start without data")
	case latest != "" && latest != source:
		return false, fmt.Errorf("--backup-location has other backups (the latest is %s) than --restore-from (%s); to restore those, "+
			"set --restore-from to --backup-location, and otherwise choose an empty --backup-location", latest, source)
	}
	err = c.withSource(func(s object.Store) error {
		if _, err := encrypted.Of(s).State(ctx); err != nil {
			return err
		}
		if err := check(ctx, s); err != nil || c.RestoreTo.IsZero() {
			return err
		}
		return c.checkRestoreTo(ctx, s, latest != "")
	})
	if errors.Is(err, backup.ErrNone) && !c.RestoreTo.IsZero() {
		return false, fmt.Errorf(`--restore-to (%s) is before the oldest backup; remove it to restore the latest data, `+
			`or choose a later time (see "parley backup list"): %w`, c.RestoreTo.UTC().Format(time.RFC3339Nano), backup.ErrNone)
	}
	if err != nil {
		return false, fmt.Errorf("--restore-from: %w", err)
	}
	return true, nil
}

// withSource opens RestoreFrom with the keys.
func (c *Config) withSource(f func(object.Store) error) error {
	keys, err := encrypted.Load(c.KeyFile)
	if err != nil {
		return err
	}
	return withLocation(c.RestoreFrom, func(s object.Store) error { return f(keys.Wrap(s, "")) })
}

func withLocation(location string, f func(object.Store) error) error {
	s, err := object.Open(location)
	if err != nil {
		return err
	}
	return errors.Join(f(s), s.Close())
}

// latestID returns "" for a location without backups. It fails at once if the location does not answer.
func latestID(ctx context.Context, location string) (id string, err error) {
	err = withLocation(location, func(s object.Store) error {
		if err := object.ProbeList(ctx, s); err != nil {
			return err
		}
		ids, err := backupIDs(ctx, s)
		if len(ids) > 0 {
			id = ids[0]
		}
		return err
	})
	return id, err
}

// restoreToLife is for how long backups may go on after a server was given a --restore-to, until that counts as forgotten.
const restoreToLife = 24 * time.Hour

// restoreToUse records when a value of --restore-to first met a location, and whose backup was the latest there.
type restoreToUse struct {
	Time        time.Time          `json:"time"`
	Incarnation parley.Incarnation `json:"incarnation,string"`
}

// useRestoreTo returns the record for RestoreTo, and writes it if there is none.
func (c *Config) useRestoreTo(ctx context.Context, s object.Store, latest *backup.Backup) (use restoreToUse, err error) {
	name := restoreToObjects + c.RestoreTo.UTC().Format("2006-01-02T15-04-05.000000")
	if err := getJSON(ctx, s, name, &use); err != nil || !use.Time.IsZero() {
		return use, err
	}
	use = restoreToUse{Time: time.Now().UTC(), Incarnation: latest.Incarnation}
	return use, putJSON(ctx, s, name, use)
}

// checkRestoreTo refuses a RestoreTo that was left in place. Only at the server's own location is there a record of
// its use. Elsewhere, any restore since that time counts as one.
func (c *Config) checkRestoreTo(ctx context.Context, s object.Store, own bool) error {
	latest, err := findBackup(ctx, s, nil, anyBackup)
	if err != nil || latest == nil {
		return err
	}
	to := c.RestoreTo.UTC().Format(time.RFC3339Nano)
	if !own {
		chosen, err := backup.Choose(ctx, s, "", c.RestoreTo)
		if err == nil && chosen.Incarnation != latest.Incarnation {
			err = fmt.Errorf("the latest backup (%s) is of a store that was restored after --restore-to (%s); remove --restore-to to restore "+
				`the latest data, or go back further with "parley backup restore" or "parley cluster restore"`, latest.ID, to)
		}
		return err
	}
	use, err := c.useRestoreTo(ctx, s, latest)
	if err == nil && (use.Incarnation != latest.Incarnation || latest.Time.Sub(use.Time) > restoreToLife) {
		err = fmt.Errorf("--restore-to (%s) has been set since %s, and would discard the backups that were made since, up to %s; "+
			"remove it to restore the latest data, or change it by at least a microsecond to go back on purpose",
			to, use.Time.Format(time.RFC3339), latest.ID)
	}
	return err
}
