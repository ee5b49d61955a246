package e2ee

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

// confirmsKey is present if the next recovery code must be confirmed.
var confirmsKey = []byte("account/confirms")

// RequireCodeConfirmation makes the next recovery code wait for ConfirmRecoveryCode. Until then,
// [Account].UnconfirmedCode is true, the earlier code keeps working, and LogOut fails with ErrBackupMissing.
// Call it before each EnableBackup and RevokeDevice: it lasts until one of them succeeds.
func (e *Encryption) RequireCodeConfirmation() error {
	return e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.put(confirmsKey, true)
		return nil
	})
}

// ConfirmRecoveryCode records that the user has saved the latest recovery code, and deletes the backups that it replaces.
// It fails with ErrNoBackup for any other code.
func (e *Encryption) ConfirmRecoveryCode(ctx context.Context, code string) error {
	keys, err := archive.ParseRecovery(code)
	if err != nil {
		return fmt.Errorf("e2ee: %w", err)
	}
	keys.Identity = ""
	return e.exclusive(ctx, func(s *session) error {
		b, _, err := s.checkBackup()
		if err != nil {
			return err
		}
		if b.Keys != keys {
			return fmt.Errorf("%w for this code on this device; confirm the latest one", ErrNoBackup)
		}
		if !b.Unconfirmed {
			return nil
		}
		b.Beside = slices.DeleteFunc(b.Beside, func(dir string) bool { return slices.Contains(b.Superseded, dir) })
		b.Replaced, b.Superseded, b.Unconfirmed, b.Ending = b.Superseded, nil, false, true
		if err := s.changeAccount(func(t *txn) { t.put(backupKey, b) }); err != nil {
			return err
		}
		_, _, err = s.checkBackup()
		return err
	})
}
