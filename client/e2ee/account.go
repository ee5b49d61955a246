package e2ee

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

// AccountState says whether a device belongs to its user's identity.
type AccountState string

// The states of an Account.
const (
	AccountNone     AccountState = "none"     // before the first sign-in, or the server is too old
	AccountLinked   AccountState = "linked"   // the user's account key has signed this device
	AccountUnlinked AccountState = "unlinked" // contacts see this device as unverified
)

// Account is this device's part in its user's identity.
type Account struct {
	State   AccountState
	CanLink bool // it has the account key, and so can link other devices
	Backup  bool // it adds its messages to the user's backup

	// RenewBackup is true if a revoked device had the backup's secret. Call EnableBackup, and show the new recovery code.
	RenewBackup bool
	// BackupStopped is true if another device has disabled or replaced the backup to which this one added.
	BackupStopped bool
	// UnfinishedImport is true if the restore or link that has brought the backup was interrupted. Repeat that call.
	UnfinishedImport bool
	// UnconfirmedCode is true until ConfirmRecoveryCode gets the latest recovery code. If that is lost, call EnableBackup for another.
	UnconfirmedCode bool
}

// Account returns the stored state. A [client.EncryptionChanged] with the zero conversation reports changes.
func (e *Encryption) Account() (a Account, err error) {
	err = e.vault.update(mls.DeviceScope, func(t *txn) error {
		var b backupState
		a = Account{State: AccountNone, Backup: t.get(backupKey, &b), BackupStopped: t.getBytes(stoppedKey) != nil}
		a.UnfinishedImport, a.UnconfirmedCode = b.Unread, b.Unconfirmed
		if device, err := t.mls.Device(); err != nil || device.Key == nil {
			return err
		}
		account, err := t.mls.Account()
		a.CanLink = account.Holder
		a.RenewBackup = account.Holder && !b.Unread && t.getBytes(exposedKey) != nil
		if account.Listed {
			a.State = AccountLinked
		} else if account.Key != nil {
			a.State = AccountUnlinked
		}
		return err
	})
	return a, err
}

// ResetIdentity gives the user a new account key, with this device as the only linked one. It is for
// a user who has lost every device and the recovery code. Contacts get a notice.
func (e *Encryption) ResetIdentity(ctx context.Context) error {
	done := false
	return e.exclusive(ctx, func(s *session) error {
		if !done {
			err := s.changeAccount(func(t *txn) {
				var b backupState
				if t.get(backupKey, &b) && b.Unread { // the user gives up its import, so EnableBackup writes another beside it
					t.forgetBackup()
				}
				t.remove(awaitsHistoryKey)
			})
			if err != nil {
				return err
			}
			if err := s.replaceKey(func(a mls.Account) *listChange { return &listChange{newKey: true, remove: s.otherKeys(a)} }); err != nil {
				return err
			}
			done = true
		}
		if err := s.finishReplacing(ctx); err != nil {
			return err
		}
		return s.tryBackUp(ctx)
	})
}

// pinnedAccount returns the user's account as this device knows it.
func (s *session) pinnedAccount() (account mls.Account, err error) {
	err = s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
		account, err = t.mls.Account()
		return err
	})
	return account, err
}

// exclusive is online for an operation on the account or its archives. One runs at a time.
func (e *Encryption) exclusive(ctx context.Context, f func(*session) error) error {
	if err := e.lock(ctx); err != nil {
		return err
	}
	defer e.unlock()
	return e.supported(ctx, f)
}

func (e *Encryption) lock(ctx context.Context) error {
	select {
	case e.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (e *Encryption) unlock() { <-e.busy }

// supported is online for an operation that needs device lists.
func (e *Encryption) supported(ctx context.Context, f func(*session) error) error {
	return e.online(ctx, func(s *session) error {
		if err := s.await(ctx, s.published); err != nil {
			return err
		}
		if !s.notes.Load() {
			return refuse(parley.Unsupported, "the server refuses device lists, as it does for a read-only token")
		}
		return f(s)
	})
}

func (s *session) fetchOwnList() (*wire.DeviceList, error) {
	lists, err := call(s, &wire.Request{GetDeviceLists: &wire.GetDeviceLists{}}, (*wire.ServerMessage).GetDeviceLists)
	if err == nil && len(lists.Lists) != 1 {
		err = later(0, "the server did not return the user's device list")
	}
	if err != nil {
		return nil, err
	}
	return lists.Lists[0], nil
}

// probe reads the server's clock, and finds out whether the session may use device lists and notes.
func (s *session) probe() {
	replies := s.pipeline(&wire.Request{PublishKeys: &wire.PublishKeys{}}, &wire.Request{GetDeviceLists: &wire.GetDeviceLists{}})
	if status := replies[0].GetKeyStatus(); status != nil {
		s.setClock(status.Now)
	}
	failed := replies[1].GetError()
	s.notes.Store(failed == nil || !permanent(errorOf(failed)))
}

// identify gives the user an account key, or pins theirs.
func (s *session) identify() error {
	if !s.notes.Load() {
		return nil
	}
	_, err := s.changeList(nil)
	if permanent(err) {
		s.login.Logger.Warn("encryption: the server rejected the user's device list", "err", err)
		return nil
	}
	return err
}

// listChange is the arguments of SignList.
type listChange struct {
	newKey      bool
	add, remove [][]byte
}

// changeList pins the server's list of the user's devices, and repairs or creates it if necessary.
// It then publishes the change that f asks for, if there is one.
func (s *session) changeList(f func(mls.Account) *listChange) (mls.Account, error) {
	s.listMu.Lock()
	defer s.listMu.Unlock()
	for range roundsMax {
		stored, err := s.fetchOwnList()
		if err != nil {
			return mls.Account{}, err
		}
		account, err := s.pinOwn(stored.List)
		if err != nil {
			return account, err
		}
		list, final := account.List, false
		if account.Key == nil || bytes.Equal(list, stored.List) {
			change, err := s.repair(account)
			final = change == nil
			if final && f != nil {
				change = f(account)
			}
			if err != nil || change == nil {
				return account, err
			}
			err = s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
				list, err = t.mls.SignList(change.newKey, change.add, change.remove)
				return err
			})
			if err != nil {
				return account, err
			}
		}
		q := &wire.SetDeviceList{List: list, Version: stored.Version}
		_, err = call(s, &wire.Request{SetDeviceList: q}, (*wire.ServerMessage).GetDone)
		if err == nil {
			account, err = s.pinOwn(list)
		}
		if !errors.Is(err, parley.StaleEpoch) && (err != nil || final || (f == nil && account.Listed)) {
			return account, err
		}
	}
	return mls.Account{}, later(0, "the user's device list keeps changing")
}

// repair returns the change that the user's list needs before any other, or nil.
func (s *session) repair(a mls.Account) (*listChange, error) {
	switch {
	case a.Key == nil:
		return &listChange{newKey: true}, nil
	case a.Listed || s.e.leaving.Load():
		return nil, nil
	case a.Holder:
		return &listChange{}, nil
	case len(a.Devices) > 0:
		return nil, nil
	}
	backedUp, err := s.hasBackup() // every device has logged out, but a backup has the key
	if err != nil || backedUp {
		return nil, err
	}
	return &listChange{newKey: true}, nil
}

// pinOwn pins a list of the user's own devices, unless it is invalid or older.
func (s *session) pinOwn(list []byte) (account mls.Account, err error) {
	var before mls.Account
	var result mls.Pinned
	err = s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
		before, err = t.mls.Account()
		if err != nil {
			return err
		}
		result, err = t.pin(s.login.Welcome.User, list, s.now())
		if err != nil {
			return err
		}
		account, err = t.mls.Account()
		if result == mls.PinReplaced && !account.Holder {
			s.noticeIdentity(t, s.hash)
		}
		return err
	})
	if err != nil || bytes.Equal(before.List, account.List) {
		return account, err
	}
	s.host.Changed(mls.DeviceScope)
	if before.Key != nil && !before.Listed && account.Listed {
		s.announce()
	}
	return account, s.trustChanged([]mls.UserHash{s.hash})
}

// announce sends a note in every conversation, upon which its members fetch the user's list.
func (s *session) announce() {
	for _, id := range s.e.pinned() {
		s.worker(id).mark(func(st *state) { st.Untold, st.Urgent = !st.Out, !st.Out })
	}
}

// Leave implements layer.Layer. No note is sent from here on, so the backup has every message that
// this device has confirmed.
func (h hook) Leave(ctx context.Context) error {
	h.leaving.Store(true)
	var unsavedKey bool
	err := h.exclusive(ctx, func(s *session) (err error) {
		if err := s.tryBackUp(ctx); err != nil {
			return err
		}
		unsavedKey, err = s.hasUnsavedKey()
		return err
	})
	if errors.Is(err, parley.Unsupported) {
		if expected, failed := h.stores(backupKey); failed != nil || !expected {
			return failed
		}
		return fmt.Errorf("%w: %w", ErrBackupMissing, err)
	}
	if err != nil {
		return fmt.Errorf("e2ee: back up before logging out: %w", err)
	}
	if b, err := h.backup(); err == nil && b.Unconfirmed {
		return fmt.Errorf("%w: its recovery code is not confirmed", ErrBackupMissing)
	}
	switch news, err := h.reportStop(); {
	case err != nil:
		return err
	case news:
		return fmt.Errorf("%w: it was disabled or replaced on another device", ErrBackupMissing)
	case unsavedKey:
		return fmt.Errorf("%w: this device has replaced the account key, and the backup lacks the new one", ErrBackupMissing)
	}
	return nil
}

// hasUnsavedKey reports whether this device has replaced the account key, but cannot add to the user's backup.
func (s *session) hasUnsavedKey() (bool, error) {
	a, err := s.e.Account()
	if err != nil || !a.RenewBackup || a.Backup {
		return false, err
	}
	return s.hasBackup()
}

// Unlist implements layer.Layer. A device without the account key asks another to unlist it, which then need not replace that key.
func (h hook) Unlist(ctx context.Context) error {
	err := h.exclusive(ctx, func(s *session) error {
		account, err := s.changeList(func(a mls.Account) *listChange {
			if !a.Holder || !a.Listed {
				return nil
			}
			return &listChange{remove: [][]byte{s.key}}
		})
		if err != nil || !account.Listed {
			return err
		}
		if _, err := s.putMarker(ctx, leftName(s.key)); !permanent(err) {
			return err
		}
		return nil
	})
	if errors.Is(err, parley.Unsupported) {
		return nil
	}
	return err
}

// withdrawLogout deletes the request that Unlist may have left.
func (s *session) withdrawLogout() error {
	if err := s.deleteFiles(leftName(s.key)); !permanent(err) {
		return err
	}
	return nil
}

func (h hook) Stay() {
	h.leaving.Store(false)
	if s := h.current(); s != nil {
		s.checkKeys()
		s.spawn(func() {
			if s.await(s.ctx, s.published) == nil {
				s.report("withdraw a logout", mls.DeviceScope, s.withdrawLogout())
			}
		})
	}
}

func (h hook) Destroy() error {
	err := errors.Join(h.Close(), h.vault.db.destroy())
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owner = owner{}
	clear(h.pins)
	h.leaving.Store(false)
	return err
}

// deviceState describes one of the user's devices, or returns false.
func (s *session) deviceState(id parley.DeviceID) (client.DeviceState, bool, error) {
	list, err := call(s, &wire.Request{Devices: &wire.ListDevices{}}, (*wire.ServerMessage).GetDevices)
	for _, d := range list.GetDevices() {
		if bytes.Equal(d.Device, id[:]) {
			return client.DeviceState{
				ID: id, Device: client.Device{Name: d.Name, Platform: d.Platform}, Online: d.Online, Push: parley.PushProvider(d.Push),
				Created: time.UnixMicro(d.Created).UTC(), LastSeen: time.UnixMicro(d.LastSeen).UTC(),
			}, true, nil
		}
	}
	return client.DeviceState{}, false, err
}
