package e2ee

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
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
}

// Account returns the stored state. A [client.EncryptionChanged] with the zero conversation reports changes.
func (e *Encryption) Account() (a Account, err error) {
	err = e.vault.update(mls.DeviceScope, func(t *txn) error {
		a = Account{State: AccountNone, Backup: t.getBytes(backupKey) != nil}
		if device, err := t.mls.Device(); err != nil || device.Key == nil {
			return err
		}
		account, err := t.mls.Account()
		a.CanLink = account.Holder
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
			_, err := s.changeList(func(a mls.Account) *listChange {
				return &listChange{newKey: true, remove: s.otherKeys(a)}
			})
			if err != nil {
				return err
			}
			done = true
		}
		if err := s.backUp(ctx, nil); !errors.Is(err, ErrNoBackup) { // it has the account key
			return err
		}
		return nil
	})
}

// RevokeDevice is [client.Client.Revoke] for a device that is lost. If both devices are linked, it
// also replaces the account key, which gives contacts a notice, and the backup. It then returns the
// new recovery code, also together with an error if only deleting the old backup has failed.
func (e *Encryption) RevokeDevice(ctx context.Context, device parley.DeviceID) (recoveryCode string, err error) {
	var next *newBackup
	err = e.exclusive(ctx, func(s *session) error {
		if device == s.login.Device {
			return refuse(parley.BadRequest, "a device cannot revoke itself; use LogOut")
		}
		if err := s.unlist(device); err != nil {
			return err
		}
		q := &wire.Request{RevokeDevice: &wire.RevokeDevice{Device: device[:]}}
		if device.IsZero() {
			q.RevokeDevice.Device = nil
		}
		if _, err := call(s, q, (*wire.ServerMessage).GetDone); err != nil {
			return err
		}
		s.announce() // which also removes the device from its groups
		var exposed bool
		err := e.vault.view(mls.DeviceScope, func(t *txn) error {
			exposed = t.getBytes(exposedKey) != nil
			return nil
		})
		if err != nil || !exposed && next == nil {
			return err
		}
		if next == nil {
			next = &newBackup{}
		}
		return s.replaceBackup(ctx, next, nil)
	})
	return next.code(), err
}

// unlist replaces the account key if it has signed a device.
func (s *session) unlist(device parley.DeviceID) error {
	account, err := s.changeList(nil)
	if err != nil || !account.Listed {
		return err
	}
	keys, err := s.keysOf(device, account)
	if err != nil || len(keys) == 0 {
		return err
	}
	backedUp, err := s.hasBackup()
	if err == nil && backedUp { // so that another call replaces it if this one is interrupted
		err = s.e.vault.write(mls.DeviceScope, func(t *txn) error {
			t.put(exposedKey, true)
			return nil
		})
	}
	if err == nil {
		_, err = s.changeList(func(mls.Account) *listChange { return &listChange{newKey: true, remove: keys} })
	}
	return err
}

// keysOf returns the listed keys of one of the user's devices. If neither a link nor a group has
// shown that device's key, it is any listed key whose device is unknown, provided that the device exists.
func (s *session) keysOf(device parley.DeviceID, account mls.Account) ([][]byte, error) {
	var known []mls.Leaf
	for _, id := range append(s.e.pinned(), mls.DeviceScope) {
		err := s.e.vault.update(id, func(t *txn) (err error) {
			var leaves []mls.Leaf
			if id == mls.DeviceScope {
				t.get(linkedKey, &leaves)
			} else {
				leaves, err = t.mls.Leaves(id)
			}
			known = append(known, slices.DeleteFunc(leaves, func(l mls.Leaf) bool { return l.User != s.hash })...)
			return err
		})
		if err != nil && !errors.Is(err, mls.ErrNoGroup) {
			return nil, err
		}
	}
	seen := slices.ContainsFunc(known, func(l mls.Leaf) bool { return l.Device == device })
	if !seen {
		if _, exists, err := s.deviceState(device); err != nil || !exists {
			return nil, err
		}
	}
	return slices.DeleteFunc(s.otherKeys(account), func(key []byte) bool {
		if seen {
			return !slices.ContainsFunc(known, func(l mls.Leaf) bool { return l.Device == device && bytes.Equal(l.Key, key) })
		}
		return slices.ContainsFunc(known, func(l mls.Leaf) bool { return bytes.Equal(l.Key, key) })
	}), nil
}

func (s *session) otherKeys(a mls.Account) [][]byte {
	return slices.DeleteFunc(slices.Clone(a.Devices), func(key []byte) bool { return bytes.Equal(key, s.key) })
}

// exclusive is online for an operation on the account or its archives. One runs at a time.
func (e *Encryption) exclusive(ctx context.Context, f func(*session) error) error {
	select {
	case e.busy <- struct{}{}:
		defer func() { <-e.busy }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return e.supported(ctx, f)
}

// supported is online for an operation that a server of version 0.2 lacks.
func (e *Encryption) supported(ctx context.Context, f func(*session) error) error {
	return e.online(ctx, func(s *session) error {
		if err := s.await(ctx, s.published); err != nil {
			return err
		}
		if !s.notes.Load() {
			return refuse(parley.Unsupported, "the server does not store device lists; upgrade it")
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

// probe reads the server's clock, and finds out whether it has device lists and notes, which came together.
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
		if !errors.Is(err, parley.StaleEpoch) && (err != nil || final || f == nil && account.Listed) {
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
		result, err = t.pin(s.login.Welcome.User, list)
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
	err := h.exclusive(ctx, func(s *session) error {
		if err := s.backUp(ctx, nil); err != nil && !errors.Is(err, ErrNoBackup) {
			return fmt.Errorf("e2ee: back up before logging out: %w", err)
		}
		return nil
	})
	if errors.Is(err, parley.Unsupported) {
		return nil
	}
	return err
}

func (h hook) Unlist(ctx context.Context) error {
	err := h.exclusive(ctx, func(s *session) error {
		_, err := s.changeList(func(a mls.Account) *listChange {
			if !a.Holder || !a.Listed {
				return nil
			}
			return &listChange{remove: [][]byte{s.key}}
		})
		return err
	})
	if errors.Is(err, parley.Unsupported) {
		return nil
	}
	return err
}

func (h hook) Stay() {
	h.leaving.Store(false)
	if s := h.current(); s != nil {
		s.checkKeys()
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
