package e2ee

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

const (
	backupRoot = "backup/"

	backupDelay = 30 * time.Second // after a change
	backupEvery = time.Hour        // at most, unless the application asks
	partsMax    = 500              // in a device's directory, before it is written again
)

// backupState is how this device adds to the user's backup. It cannot read it.
type backupState struct {
	archive.Keys
	Parts  []part `json:",omitempty"` // in its index
	Base   int    `json:",omitempty"` // how many it had when it was written whole
	Number uint64 `json:",omitempty"`
	At     int64  `json:",omitempty"` // by the device's clock
}

// backupDir returns the directory that has one directory for each device.
func backupDir(recipient string) string {
	sum := sha256.Sum256([]byte(recipient))
	return backupRoot + hex.EncodeToString(sum[:8]) + "/"
}

func (s *session) ownBackupDir(recipient string) string {
	return backupDir(recipient) + hex.EncodeToString(s.login.Device[:]) + "/"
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

// joinBackup has this device add to a backup from now on, starting with all that it held before.
// parts are those of its own directory, which exists if it has lost its key store but not its ID.
func (t *txn) joinBackup(keys archive.Keys, parts []part) {
	var old backupState
	keys.Identity = ""
	if t.get(backupKey, &old) && old.Keys == keys {
		return
	}
	t.put(backupKey, backupState{Keys: keys, Parts: parts})
	if old.Recipient != "" { // what is marked as backed up is in the other one
		t.endExport(exportChanges)
		t.put(rewriteKey, true)
	}
}

// EnableBackup writes the history and the identity to the server, and returns the recovery code, which
// alone can read them and is stored nowhere. This device, and those that it links, then add their new
// messages every hour. An earlier backup is deleted once the new one is whole; if only that fails,
// the code is returned together with the error. A repeated call starts from the beginning. progress may be nil.
func (e *Encryption) EnableBackup(ctx context.Context, progress func(Progress)) (recoveryCode string, err error) {
	next := &newBackup{}
	err = e.exclusive(ctx, func(s *session) error {
		if account, err := s.changeList(nil); err != nil || !account.Holder {
			return cmp.Or(err, ErrNotLinked) // its backup would replace one that has the account key
		}
		return s.replaceBackup(ctx, next, progress)
	})
	return next.code(), err
}

// newBackup is the progress of replacing a backup.
type newBackup struct {
	keys  archive.Keys
	whole bool
}

func (n *newBackup) code() string {
	if n == nil || !n.whole {
		return ""
	}
	return n.keys.RecoveryCode()
}

func (s *session) replaceBackup(ctx context.Context, next *newBackup, progress reporter) (err error) {
	if next.keys.Recipient == "" {
		next.keys, err = archive.NewKeys()
		if err != nil {
			return err
		}
	}
	files, err := s.listFiles(backupRoot)
	if err != nil {
		return err
	}
	if !next.whole {
		b := backupState{Keys: next.keys}
		b.Identity = ""
		if err := s.deleteUnfinished(files, backupDir(b.Recipient)); err != nil {
			return err
		}
		err := s.writeBackup(ctx, b, true, files, progress)
		if errors.Is(err, parley.OverQuota) { // its parts would keep the earlier backup from growing
			s.report("delete an unfinished backup", mls.DeviceScope, s.deleteFiles(backupDir(b.Recipient)))
		}
		if err != nil {
			return err
		}
		next.whole = true
		s.host.Changed(mls.DeviceScope)
	}
	old := backupsIn(files)
	delete(old, backupDir(next.keys.Recipient))
	for dir := range old {
		if err := s.deleteFiles(dir); err != nil {
			return err
		}
	}
	return s.store(exposedKey, nil)
}

// backupsIn returns the directory of each backup, and whether it has an index.
func backupsIn(files map[string][]byte) map[string]bool {
	dirs := make(map[string]bool)
	for name := range files {
		id, _, _ := strings.Cut(strings.TrimPrefix(name, backupRoot), "/")
		dir := backupRoot + id + "/"
		dirs[dir] = dirs[dir] || strings.HasSuffix(name, "/"+indexName)
	}
	return dirs
}

// hasBackup reports whether the server has a backup that some recovery code can restore.
func (s *session) hasBackup() (bool, error) {
	files, err := s.listFiles(backupRoot)
	if errors.Is(err, parley.Unsupported) { // it stores no user files
		return false, nil
	}
	return slices.Contains(slices.Collect(maps.Values(backupsIn(files))), true), err
}

// deleteUnfinished deletes what this device has uploaded for backups whose code it never returned.
func (s *session) deleteUnfinished(files map[string][]byte, except string) error {
	for dir, finished := range backupsIn(files) {
		if finished || dir == except {
			continue
		}
		if err := s.deleteFiles(dir + hex.EncodeToString(s.login.Device[:]) + "/"); err != nil {
			return err
		}
	}
	return nil
}

// BackUp adds what has changed to the backup now. It returns ErrNoBackup if the backup is not enabled
// here, or if another device has disabled or replaced it. progress may be nil.
func (e *Encryption) BackUp(ctx context.Context, progress func(Progress)) error {
	return e.exclusive(ctx, func(s *session) error { return s.backUp(ctx, progress) })
}

func (s *session) backUp(ctx context.Context, progress reporter) error {
	b, err := s.e.backup()
	if err != nil {
		return err
	}
	files, err := s.listFiles(backupDir(b.Recipient))
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return errors.Join(fmt.Errorf("%w: it was disabled or replaced on another device", ErrNoBackup), s.forgetBackup())
	}
	dir := s.ownBackupDir(b.Recipient)
	all := !whole(b.Parts, files) || len(b.Parts) > max(partsMax, 2*b.Base) || len(b.Parts) > 0 && !strings.HasPrefix(b.Parts[0].Name, dir)
	return s.writeBackup(ctx, b, all, files, progress)
}

// writeBackup uploads the changes or all messages, replaces this device's index, and stores b.
func (s *session) writeBackup(ctx context.Context, b backupState, all bool, files map[string][]byte, progress reporter) error {
	x := s.export(exportChanges, b.Keys, s.ownBackupDir(b.Recipient))
	err := s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		all = all || t.getBytes(rewriteKey) != nil || x.resume(t) && !whole(x.Parts, files)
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
		return err
	}
	if all {
		b.Base = len(x.Parts)
	} else {
		x.Parts = slices.Concat(b.Parts, x.Parts)
	}
	// The number also rises if this device has lost its key store, but not its ID.
	b.Parts, b.Number, b.At = x.Parts, max(b.Number+1, uint64(s.now().UnixMilli())), s.e.clock().UnixMicro()
	if err := x.writeIndex(ctx, b.Number, &b.Keys); err != nil {
		return err
	}
	err = s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.put(backupKey, b)
		t.put(numberKey(x.Dir+indexName), b.Number)
		t.endExport(exportChanges)
		t.endExport(exportAll)
		t.remove(rewriteKey)
		return nil
	})
	for _, p := range b.Parts {
		delete(files, p.Name)
	}
	for name := range files { // of an earlier index, or of an interrupted upload
		if err == nil && strings.HasPrefix(name, x.Dir) && name != x.Dir+indexName {
			err = s.deleteFiles(name)
		}
	}
	return err
}

// DisableBackup deletes the user's backup from the server. Other devices stop adding to it.
func (e *Encryption) DisableBackup(ctx context.Context) error {
	return e.exclusive(ctx, func(s *session) error {
		if err := s.deleteFiles(backupRoot); err != nil {
			return err
		}
		return s.forgetBackup()
	})
}

func (s *session) forgetBackup() error {
	defer s.host.Changed(mls.DeviceScope)
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.remove(backupKey)
		t.put(rewriteKey, true)
		t.endExport(exportChanges)
		t.endExport(exportAll)
		return nil
	})
}

// Restore imports the backup that a recovery code reads, and links this device if the backup has the
// user's current account key. After an interruption, call it again. progress may be nil.
func (e *Encryption) Restore(ctx context.Context, code string, progress func(Progress)) error {
	keys, err := archive.ParseRecovery(code)
	if err != nil {
		return fmt.Errorf("e2ee: %w", err)
	}
	checked := make(map[string]bool)
	return e.exclusive(ctx, func(s *session) error {
		files, err := s.listFiles(backupDir(keys.Recipient))
		if err != nil {
			return err
		}
		im := &importer{s: s, archive: archive.Archive{Keys: keys, User: s.hash}, backup: true, progress: progress, checked: checked}
		var indexes []*index
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if !strings.HasSuffix(name, "/"+indexName) {
				continue
			}
			x, err := im.readIndex(ctx, name)
			if err != nil {
				return err
			}
			indexes = append(indexes, x)
		}
		if len(indexes) == 0 {
			return fmt.Errorf("%w for this code; it may have been replaced, or be another user's", ErrNoBackup)
		}
		return im.run(ctx, indexes)
	})
}

// keepBackup runs for the whole session, and backs up after changes.
func (s *session) keepBackup() {
	if s.await(s.ctx, s.published) != nil || !s.notes.Load() {
		return
	}
	for {
		var b backupState
		var due bool
		err := s.e.vault.view(mls.DeviceScope, func(t *txn) error {
			due = t.get(backupKey, &b) && (t.any([]byte{tableDirty}) || t.any([]byte{tableExport, exportChanges}) || t.any(rewriteKey))
			return nil
		})
		if err != nil {
			s.host.Fail(err)
			return
		}
		if !due {
			select {
			case <-s.e.dirty:
			case <-s.ctx.Done():
			}
		}
		wait := backupDelay
		if due { // also at once, so that short sessions get to back up
			wait = min(backupEvery, backupEvery-s.e.clock().Sub(time.UnixMicro(b.At)))
		}
		if !s.sleep(wait) {
			return
		}
		if !due {
			continue
		}
		if err := s.e.BackUp(s.ctx, nil); err != nil && !errors.Is(err, ErrNoBackup) && s.ctx.Err() == nil {
			s.login.Logger.Warn("encryption: failed to back up; will retry", "err", err)
			s.sleep(backupEvery)
		}
	}
}
