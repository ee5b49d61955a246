package e2ee

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

// spareKey has the directories of the backups that this device has made, and whose code it has not returned.
var spareKey = []byte("account/spare")

// awaitsHistoryKey is present if this device has shown a link code while it was unlinked, and has not finished a link or restore since.
var awaitsHistoryKey = []byte("account/awaits-history")

const sparesMax = 16

// EnableBackup writes the history and the identity to the server, and returns the recovery code, which
// alone can read them and is stored nowhere. This device, and those that it links, then add their new
// messages every hour. The backup to which this device has added is deleted right after the call returns.
// A backup that this device has not read stays until DisableBackup, but no device adds to it any more. After an error, the
// earlier backup stays, and a repeated call starts from the beginning. progress may be nil.
// With [Encryption.RequireCodeConfirmation], nothing is deleted before the user has saved the code.
func (e *Encryption) EnableBackup(ctx context.Context, progress func(Progress)) (recoveryCode string, err error) {
	return e.withNewBackup(ctx, func(s *session, next *newBackup) error {
		if account, err := s.changeList(nil); err != nil || !account.Holder {
			return cmp.Or(err, ErrNotLinked) // its backup would lack the account key
		}
		return s.replaceBackup(ctx, next, progress)
	})
}

// newBackup is the progress of replacing a backup.
type newBackup struct {
	keys    archive.Keys
	written *session // the one that has made it whole, or nil
	state   backupState
}

// withNewBackup is exclusive for an operation that may call replaceBackup. The device adds to the new backup only from
// the last step on, so a process that is killed is not left with a backup whose code nobody has. The earlier backup
// ends only after that, because until then its code is the only one that the user has.
func (e *Encryption) withNewBackup(ctx context.Context, f func(*session, *newBackup) error) (recoveryCode string, err error) {
	if err := e.lock(ctx); err != nil {
		return "", err
	}
	defer e.unlock()
	next := &newBackup{}
	err = e.supported(ctx, func(s *session) error { return f(s, next) })
	s := next.written
	if err == nil && s == nil {
		err = e.vault.write(mls.DeviceScope, func(t *txn) error {
			t.remove(confirmsKey)
			return nil
		})
	}
	if err != nil || s == nil {
		return "", err
	}
	err = s.changeAccount(func(t *txn) {
		t.commitBackup(next.state, s.ownBackupDir(next.keys.Recipient))
		t.remove(confirmsKey)
		t.remove(exposedKey)
		t.remove(stoppedKey)
		t.remove(spareKey)
	})
	if err != nil {
		return "", err
	}
	s.spawn(func() { // or the next check does
		err := e.exclusive(s.ctx, func(s *session) error {
			_, _, err := s.checkBackup()
			return ignoreNoBackup(err)
		})
		s.report("delete the earlier backup", mls.DeviceScope, err)
	})
	return next.keys.RecoveryCode(), nil
}

// replaceBackup writes a whole backup with new keys, and deletes the files that no code can restore.
func (s *session) replaceBackup(ctx context.Context, next *newBackup, progress reporter) error {
	if next.written == nil {
		if err := s.writeNewBackup(ctx, next, progress); err != nil {
			return err
		}
	}
	files, err := s.listBackups()
	if err != nil {
		return err
	}
	if !files.has(s.ownBackupDir(next.keys.Recipient)+indexName) || !whole(next.state.Parts, files) {
		*next = newBackup{}
		return later(0, "files of the new backup were deleted")
	}
	for dir, exists := range files.backups() {
		if exists {
			continue
		}
		if err := s.deleteFiles(dir); err != nil {
			return err
		}
	}
	return nil
}

// endEarlier deletes the backups that this one has replaced. It stops those beside it, so that all that is backed up
// from now on is restored by the code that the user has seen last.
func (s *session) endEarlier(b backupState, files backupFiles) (backupState, error) {
	if err := s.stopBackups(s.ctx, files, b.Replaced); err != nil {
		return b, err
	}
	for _, dir := range b.Beside {
		if _, err := s.putMarker(s.ctx, markerOf(dir)); err != nil {
			return b, err
		}
	}
	b.Replaced, b.Ending = nil, false
	return b, s.store(backupKey, b)
}

func (s *session) writeNewBackup(ctx context.Context, next *newBackup, progress reporter) error {
	old, _, err := s.checkBackup()
	adds := err == nil
	if err := ignoreNoBackup(err); err != nil {
		return err
	}
	if adds && old.Unread {
		return ErrUnfinishedImport
	}
	if lacks, err := s.lacksHistory(); err != nil || lacks {
		return cmp.Or(err, ErrUnfinishedImport)
	}
	if err := s.catchUpAll(ctx); err != nil { // or the new backup would lack what other devices have added to the old one
		return err
	}
	if next.keys.Recipient == "" {
		next.keys, err = archive.NewKeys()
		if err != nil {
			return err
		}
	}
	own := backupDir(next.keys.Recipient)
	files, err := s.listBackups()
	if err != nil {
		return err
	}
	if err := s.deleteUnfinished(files, own); err != nil {
		return err
	}
	others := files.beside(own)
	var replaced []string
	err = s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		var spare []string
		t.get(spareKey, &spare)
		spare = slices.DeleteFunc(spare, func(dir string) bool { return !slices.Contains(others, dir) })
		replaced = slices.Clone(spare)
		t.put(spareKey, append(spare[max(len(spare)-sparesMax+1, 0):], own))
		return nil
	})
	if err != nil {
		return err
	}
	if adds {
		replaced = append(replaced, old.Superseded...)
		keep, err := s.mayHaveLastCopies(ctx, old, files)
		if err != nil {
			return err
		}
		if !keep {
			replaced = append(replaced, backupDir(old.Recipient))
		}
	}
	b := backupState{Keys: next.keys, Sources: map[string]source{}, Replaced: replaced, Ending: len(others) > 0}
	b.Identity = ""
	b.Unconfirmed, err = s.e.stores(confirmsKey)
	if err != nil {
		return err
	}
	if b.Unconfirmed {
		b.Superseded, b.Replaced = replaced, nil
	}
	b.Beside = slices.DeleteFunc(others, func(dir string) bool { return slices.Contains(b.Replaced, dir) })
	b, err = s.uploadBackup(ctx, b, true, files, progress)
	if errors.Is(err, parley.OverQuota) { // its parts would keep the earlier backup from growing
		s.report("delete an unfinished backup", mls.DeviceScope, s.deleteFiles(own))
	}
	if err != nil {
		return err
	}
	next.state, next.written = b, s
	return s.deleteOrphans(b, files)
}

// lacksHistory reports whether the user has a backup, and this device's link has not brought the history. The device is signed before
// that arrives, so it can get an account key by revoking another. The code of a backup that it made then would not restore the history.
func (s *session) lacksHistory() (bool, error) {
	if awaits, err := s.e.stores(awaitsHistoryKey); err != nil || !awaits {
		return false, err
	}
	if exists, err := s.hasBackup(); err != nil || exists {
		return exists, err
	}
	return false, s.store(awaitsHistoryKey, nil)
}

// deleteUnfinished deletes what this device has uploaded for backups that have no index.
func (s *session) deleteUnfinished(files backupFiles, except string) error {
	for dir, finished := range files.backups() {
		if finished || dir == except {
			continue
		}
		if err := s.deleteFiles(dir + hex.EncodeToString(s.login.Device[:]) + "/"); err != nil {
			return err
		}
	}
	return nil
}

// DisableBackup deletes all of the user's backups from the server. Other devices stop adding to them.
func (e *Encryption) DisableBackup(ctx context.Context) error {
	return e.exclusive(ctx, func(s *session) error {
		files, err := s.listBackups()
		if err != nil {
			return err
		}
		dirs := slices.Collect(maps.Keys(files.backups()))
		b, err := e.backup()
		if err == nil {
			dirs = append(dirs, backupDir(b.Recipient))
		}
		if err := ignoreNoBackup(err); err != nil {
			return err
		}
		if err := s.stopBackups(ctx, files, dirs); err != nil {
			return err
		}
		return s.changeAccount(func(t *txn) {
			t.forgetBackup()
			t.remove(exposedKey)
			t.remove(stoppedKey)
			t.remove(spareKey)
		})
	})
}
