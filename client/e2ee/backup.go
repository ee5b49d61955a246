package e2ee

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

const (
	backupDelay = 30 * time.Second // after a change
	backupEvery = time.Hour        // at most, unless the application asks
	partsMax    = 500              // in a device's directory, before it is written again
)

// stoppedKey is present if another device has disabled or replaced the backup. It is true once a logout has failed for that reason.
var stoppedKey = []byte("account/stopped")

// backupState is how this device adds to the user's backup. It cannot read it.
type backupState struct {
	archive.Keys
	Parts  []part `json:",omitempty"` // in its index
	Base   int    `json:",omitempty"` // how many it had when it was written whole
	Number uint64 `json:",omitempty"`
	At     int64  `json:",omitempty"` // by the device's clock

	Stale  bool     `json:",omitempty"` // its index is missing, or has an earlier account key
	Unread bool     `json:",omitempty"` // the restore or link that has brought it is unfinished, so it must not be replaced
	Beside []string `json:",omitempty"` // the backups that it has not replaced

	Ending   bool     `json:",omitempty"` // the earlier backups have yet to be ended
	Replaced []string `json:",omitempty"` // those of them that are to be deleted

	Unconfirmed bool     `json:",omitempty"` // its recovery code awaits ConfirmRecoveryCode
	Superseded  []string `json:",omitempty"` // the part of Beside that is deleted then

	// Sources are the other devices' directories that were restored, and whose messages this one's lacks. It is nil if that is unknown.
	Sources   map[string]source
	Repairing bool `json:",omitempty"` // files of those are lost, so every message is being written
}

// source is a directory as it was restored.
type source struct {
	Index []byte // its SHA-256
	Parts []string
}

// damaged returns the sources that have their index of that time, but have lost a part. Each makes a restore fail.
func (b backupState) damaged(files backupFiles) (dirs []string) {
	for dir, src := range b.Sources {
		if bytes.Equal(files[dir+indexName], src.Index) && !files.has(src.Parts...) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// sourceLost reports whether messages may be missing that this device has left to other directories.
func (b backupState) sourceLost(files backupFiles) bool {
	if b.Sources == nil {
		return !files.backups()[backupDir(b.Recipient)]
	}
	for dir := range b.Sources {
		if !files.has(dir + indexName) {
			return true
		}
	}
	return len(b.damaged(files)) > 0
}

func (e *Encryption) backup() (b backupState, err error) {
	err = e.vault.view(mls.DeviceScope, func(t *txn) error {
		if !t.get(backupKey, &b) {
			return fmt.Errorf("%w: it is not enabled on this device", ErrNoBackup)
		}
		return nil
	})
	return b, err
}

// checkBackup compares the backup with the server's files, and plans any repair. It returns ErrNoBackup if there
// is none, or if another device has stopped it.
func (s *session) checkBackup() (backupState, backupFiles, error) {
	b, err := s.e.backup()
	if err != nil {
		return b, nil, err
	}
	files, err := s.listBackups()
	if err != nil {
		return b, nil, err
	}
	s.e.backupChecked.Store(s.e.clock().UnixMicro())
	dir := backupDir(b.Recipient)
	vanished := !files.backups()[dir]
	// A device of version 0.3 leaves no marker when it replaces a backup.
	replaced := vanished && slices.ContainsFunc(files.beside(dir), func(other string) bool { return !slices.Contains(b.Beside, other) })
	if replaced || files.has(markerOf(dir)) {
		err := s.changeAccount(func(t *txn) {
			t.forgetBackup()
			t.put(stoppedKey, false)
			if t.getBytes(spareKey) == nil { // otherwise this device may have been interrupted while it replaced the backup
				t.remove(exposedKey)
			}
		})
		return b, nil, errors.Join(fmt.Errorf("%w: it was disabled or replaced on another device", ErrNoBackup), err)
	}
	b.Unread = b.Unread && !vanished
	b.Repairing = b.Repairing || (!b.Unread && b.sourceLost(files))
	incomplete := b.Number > 0 && !(files.has(s.ownBackupDir(b.Recipient)+indexName) && whole(b.Parts, files))
	if vanished || incomplete || b.Repairing {
		b.Stale, b.At = true, 0
		err = s.store(backupKey, b)
	} else if b.Ending {
		b, err = s.endEarlier(b, files)
	}
	return b, files, err
}

// changeAccount writes records that Account shows.
func (s *session) changeAccount(f func(*txn)) error {
	defer s.host.Changed(mls.DeviceScope)
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		f(t)
		return nil
	})
}

func (t *txn) forgetBackup() {
	t.remove(backupKey)
	t.put(rewriteKey, true)
	t.endExport(exportChanges)
	t.endExport(exportAll)
}

// reportStop returns true once after another device has stopped the backup, so that one logout fails with that news.
// A second one succeeds, because a program of version 0.3 may have no way to force it.
func (e *Encryption) reportStop() (news bool, err error) {
	err = e.vault.write(mls.DeviceScope, func(t *txn) error {
		var reported bool
		news = t.get(stoppedKey, &reported) && !reported
		if news {
			t.put(stoppedKey, true)
		}
		return nil
	})
	return news, err
}

// BackUp adds what has changed to the backup now, and writes again what the server has lost. It returns ErrNoBackup
// if the backup is not enabled here, or if another device has disabled or replaced it. progress may be nil.
func (e *Encryption) BackUp(ctx context.Context, progress func(Progress)) error {
	return e.exclusive(ctx, func(s *session) error { return s.backUp(ctx, progress) })
}

func (s *session) backUp(ctx context.Context, progress reporter) error {
	b, files, err := s.checkBackup()
	if err != nil {
		return err
	}
	return s.updateBackup(ctx, b, files, progress)
}

// tryBackUp is backUp for a device that need not have a backup.
func (s *session) tryBackUp(ctx context.Context) error { return ignoreNoBackup(s.backUp(ctx, nil)) }

func ignoreNoBackup(err error) error {
	if errors.Is(err, ErrNoBackup) && !errors.Is(err, errStore) {
		return nil
	}
	return err
}

// updateBackup writes what checkBackup has planned, and what has changed.
func (s *session) updateBackup(ctx context.Context, b backupState, files backupFiles, progress reporter) error {
	dir, damaged := s.ownBackupDir(b.Recipient), b.damaged(files)
	// A device that has lost its key store, but not its ID, finds a directory whose parts it does not know.
	occupied := b.Number == 0 && files.has(dir+indexName)
	if b.Unread && (occupied || len(damaged) > 0) {
		return ErrUnfinishedImport
	}
	moved := len(b.Parts) > 0 && !strings.HasPrefix(b.Parts[0].Name, dir)
	if moved || !whole(b.Parts, files) {
		b.Parts = nil
		if err := s.store(rewriteKey, true); err != nil {
			return err
		}
	}
	tooManyParts := !b.Unread && len(b.Parts) > max(partsMax, 2*b.Base)
	all := b.Repairing || tooManyParts
	b, err := s.uploadBackup(ctx, b, all, files, progress)
	if err != nil {
		return err
	}
	err = s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.commitBackup(b, dir)
		return nil
	})
	if err == nil {
		err = s.deleteOrphans(b, files)
	}
	if err != nil || !b.Repairing {
		return err
	}
	for _, other := range damaged {
		if err := s.deleteFiles(other); err != nil {
			return err
		}
	}
	b.Sources, b.Repairing = map[string]source{}, false
	return s.store(backupKey, b)
}

// uploadBackup uploads the changes or all messages, replaces this device's index, and returns the state for commitBackup.
func (s *session) uploadBackup(ctx context.Context, b backupState, all bool, files backupFiles, progress reporter) (backupState, error) {
	x := s.export(exportChanges, b.Keys, s.ownBackupDir(b.Recipient))
	err := s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		all = all || t.getBytes(rewriteKey) != nil || (x.resume(t) && !whole(x.Parts, files))
		if !all {
			t.takeDirty()
			return nil
		}
		x.kind = exportAll
		if !x.resume(t) || !whole(x.Parts, files) {
			t.takeDirty() // an earlier backup still needs them if this one fails
			x.begin(t)
		}
		return nil
	})
	if err == nil {
		err = x.upload(ctx, progress)
	}
	if err != nil {
		return b, err
	}
	if all && !b.Unread {
		b.Base = len(x.Parts)
	} else {
		x.Parts = slices.Concat(b.Parts, x.Parts)
	}
	// The number also rises if this device has lost its key store, but not its ID.
	b.Parts, b.Number, b.At, b.Stale = x.Parts, max(b.Number+1, uint64(s.now().UnixMilli())), s.e.clock().UnixMicro(), false
	return b, x.writeIndex(ctx, b.Number, &b.Keys)
}

// commitBackup stores the state of a backup whose index is written in dir.
func (t *txn) commitBackup(b backupState, dir string) {
	t.put(backupKey, b)
	t.put(numberKey(dir+indexName), b.Number)
	t.endExport(exportChanges)
	t.endExport(exportAll)
	t.remove(rewriteKey)
}

// deleteOrphans deletes this device's files of an earlier index, or of an interrupted upload.
func (s *session) deleteOrphans(b backupState, files backupFiles) error {
	dir := s.ownBackupDir(b.Recipient)
	named := map[string]bool{dir + indexName: true}
	for _, p := range b.Parts {
		named[p.Name] = true
	}
	for _, name := range files.below(dir) {
		if named[name] {
			continue
		}
		if err := s.deleteFiles(name); err != nil {
			return err
		}
	}
	return nil
}

// keepBackup runs for the whole session. It looks for revoked devices, and then checks and updates the backup.
func (s *session) keepBackup() {
	if s.await(s.ctx, s.published) != nil || !s.notes.Load() {
		return
	}
	err := s.e.exclusive(s.ctx, (*session).checkDevices)
	s.report("look for revoked devices", mls.DeviceScope, err)
	for s.ctx.Err() == nil {
		check, write, err := s.backupDue()
		if err != nil {
			s.host.Fail(err)
			return
		}
		if wait := min(check, write); wait > 0 {
			select {
			case <-time.After(wait):
			case <-s.e.dirty:
				s.sleep(backupDelay)
			case <-s.ctx.Done():
			}
			continue
		}
		if err := s.e.exclusive(s.ctx, (*session).backUpIfDue); ignoreNoBackup(err) != nil && s.ctx.Err() == nil {
			s.login.Logger.Warn("encryption: failed to back up; will retry", "err", err)
			s.sleep(backupEvery)
		}
	}
}

// backupDue returns the time until the backup must be compared with the server's files, and until it must be written.
func (s *session) backupDue() (check, write time.Duration, err error) {
	after := func(at int64) time.Duration { return backupEvery - s.e.clock().Sub(time.UnixMicro(at)).Abs() }
	check, write = backupEvery, backupEvery
	err = s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		var b backupState
		if !t.get(backupKey, &b) {
			return nil
		}
		check = after(s.e.backupChecked.Load())
		if b.Stale || t.any([]byte{tableDirty}) || t.any([]byte{tableExport, exportChanges}) || t.any(rewriteKey) {
			write = after(b.At)
		}
		return nil
	})
	return check, write, err
}

func (s *session) backUpIfDue() error {
	b, files, err := s.checkBackup()
	if err != nil {
		return err
	}
	if _, write, err := s.backupDue(); err != nil || write > 0 {
		return err
	}
	return s.updateBackup(s.ctx, b, files, nil)
}
