package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

var (
	revokedKey   = []byte("account/revoked")   // the keys of the devices that this one has revoked, until none can have the account key
	replacingKey = []byte("account/replacing") // present until the contacts and the backup have learned of a new account key
)

const revokedMax = 256

// leftDir has a file for each device that has logged out, but could not take its key off the list.
const leftDir = "left/"

func leftName(key []byte) string { return leftDir + hex.EncodeToString(key) }

// keySet is signature keys of the user's devices.
type keySet [][]byte

func (k keySet) has(key []byte) bool {
	return slices.ContainsFunc(k, func(other []byte) bool { return bytes.Equal(other, key) })
}

func (k keySet) where(f func(key []byte) bool) keySet {
	return slices.DeleteFunc(slices.Clone(k), func(key []byte) bool { return !f(key) })
}

func (k keySet) without(others keySet) keySet {
	return k.where(func(key []byte) bool { return !others.has(key) })
}

// keySetMax limits what with adds. Later keys are dropped, so that a flood of them cannot displace an earlier one.
const keySetMax = 1024

func (k keySet) with(keys ...[]byte) keySet {
	for _, key := range keys {
		if len(k) < keySetMax && !k.has(key) {
			k = append(slices.Clip(k), key)
		}
	}
	return k
}

// everListed returns the keys that are, or were, in a list of the account key.
func everListed(a mls.Account) keySet { return slices.Concat(a.Devices, a.Signed) }

func (s *session) otherKeys(a mls.Account) keySet { return keySet(a.Devices).without(keySet{s.key}) }

// RevokeDevice is [client.Client.Revoke] for a device that is lost. If both devices are linked, it also replaces
// the account key, which gives contacts a notice. If a revoked device had the backup's secret, it then does what
// EnableBackup does, and returns the new recovery code. During an unfinished restore or link, the backup stays.
// If this device lacks a message that another may have backed up, the earlier backup stays beside the new one.
func (e *Encryption) RevokeDevice(ctx context.Context, device parley.DeviceID) (recoveryCode string, err error) {
	return e.withNewBackup(ctx, func(s *session, next *newBackup) error {
		if device == s.login.Device {
			return refuse(parley.BadRequest, "a device cannot revoke itself; use LogOut")
		}
		if next.written != nil {
			return s.replaceBackup(ctx, next, nil)
		}
		if err := s.noteRevoked(device); err != nil {
			return err
		}
		// The key is replaced first, because the revocation also ends this session if both devices use one token.
		// If that fails, the lost device must still lose its access.
		dropErr := s.dropRevoked(ctx, true)
		if dropErr != nil && ctx.Err() != nil {
			return dropErr
		}
		q := &wire.Request{RevokeDevice: &wire.RevokeDevice{Device: device[:]}}
		if device.IsZero() {
			q.RevokeDevice.Device = nil
		}
		if _, err := call(s, q, (*wire.ServerMessage).GetDone); err != nil {
			return err
		}
		s.announce() // which also removes the device from its groups
		if dropErr != nil {
			return dropErr
		}
		return s.renewBackup(ctx, next)
	})
}

// renewBackup replaces the backup if a revoked device had its secret.
func (s *session) renewBackup(ctx context.Context, next *newBackup) error {
	account, err := s.pinnedAccount()
	if err != nil || !account.Holder {
		return err
	}
	if exposed, err := s.e.stores(exposedKey); err != nil || !exposed {
		return err
	}
	b, files, err := s.checkBackup()
	switch {
	case err == nil && b.Unread:
		return s.updateBackup(ctx, b, files, nil) // its code must restore the new account key
	case err == nil:
		return s.replaceBackup(ctx, next, nil)
	case ignoreNoBackup(err) != nil:
		return err
	}
	if lacks, err := s.lacksHistory(); err != nil || lacks {
		return err
	}
	exposed, err := s.e.stores(exposedKey) // not if another device has stopped the backup
	if err == nil && exposed {
		exposed, err = s.hasBackup()
	}
	switch {
	case err != nil:
		return err
	case exposed:
		return s.replaceBackup(ctx, next, nil)
	}
	return s.changeAccount(func(t *txn) { t.remove(exposedKey) })
}

// noteRevoked stores the keys of a device for dropRevoked, which may have to wait until this device is linked.
func (s *session) noteRevoked(device parley.DeviceID) error {
	if _, err := s.changeList(nil); err != nil {
		return err
	}
	o, err := s.fetchOwners()
	keys := o.keys(func(id parley.DeviceID) bool { return id == device })
	if err != nil || len(keys) == 0 {
		return err
	}
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		var revoked keySet
		t.get(revokedKey, &revoked)
		revoked = revoked.with(keys.without(keySet{s.key})...)
		t.put(revokedKey, revoked[max(len(revoked)-revokedMax, 0):])
		return nil
	})
}

// owners is what is known about the keys of the user's devices.
type owners struct {
	signedIn []*wire.Device
	known    []mls.Leaf
	linked   keySet // by this device
}

// fetchOwners combines the server's list of devices with those that this one has linked.
func (s *session) fetchOwners() (o owners, err error) {
	list, err := call(s, &wire.Request{Devices: &wire.ListDevices{}}, (*wire.ServerMessage).GetDevices)
	if err != nil {
		return o, err
	}
	o.signedIn = list.Devices
	err = s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		t.get(linkedKey, &o.known)
		return nil
	})
	o.linked = o.keys(anyDevice)
	for _, d := range list.Devices {
		if len(d.Key) > 0 && len(d.Device) == len(parley.DeviceID{}) {
			o.known = append(o.known, mls.Leaf{Device: parley.DeviceID(d.Device), Key: d.Key})
		}
	}
	return o, err
}

func (o owners) isSignedIn(id parley.DeviceID) bool {
	return slices.ContainsFunc(o.signedIn, func(d *wire.Device) bool { return bytes.Equal(d.Device, id[:]) })
}

// keys returns the known keys of the devices that f selects.
func (o owners) keys(f func(parley.DeviceID) bool) (keys keySet) {
	for _, l := range o.known {
		if f(l.Device) {
			keys = append(keys, l.Key)
		}
	}
	return keys
}

func anyDevice(parley.DeviceID) bool { return true }

// checkDevices runs at the start of a session.
func (s *session) checkDevices() error {
	account, err := s.pinnedAccount()
	if err == nil && account.Listed && !account.Holder && !s.e.leaving.Load() { // the process may have been killed during a logout
		err = s.withdrawLogout()
	}
	if err != nil {
		return err
	}
	return s.dropRevoked(s.ctx, false)
}

// dropRevoked replaces the account key if it has signed a revoked device, and takes the devices that have logged out off the list.
// A device without the account key would unlink all others, so unless the user has asked, it leaves that to the list's signer.
func (s *session) dropRevoked(ctx context.Context, asked bool) error {
	if err := s.finishReplacing(ctx); err != nil {
		return err
	}
	account, err := s.pinnedAccount() // first, or a device that is linked meanwhile would seem to be gone
	if err != nil {
		return err
	}
	listed := s.otherKeys(account)
	named, err := s.keepRevoked(account)
	if err != nil || !account.Listed || len(listed)+len(named) == 0 || s.e.leaving.Load() {
		return err
	}
	o, err := s.fetchOwners()
	if err != nil {
		return err
	}
	orphaned := listed.without(o.keys(o.isSignedIn)).without(named)
	marked, err := s.markedKeys(orphaned)
	if err != nil {
		return err
	}
	left := marked.without(account.Holders) // a holder takes itself off the list
	gone, signer := slices.Concat(named, orphaned), account.Devices[len(account.Devices)-1]
	revoked := gone.without(left)
	switch {
	case len(revoked) > 0 && (account.Holder || asked || len(named) > 0 || gone.has(signer) || bytes.Equal(signer, s.key)):
		err = s.replaceExposed(ctx, func(a mls.Account) *listChange {
			if !a.Listed || (!slices.ContainsFunc(a.Devices, revoked.has) && !slices.ContainsFunc(named, everListed(a).has)) {
				return nil // another device has removed them
			}
			return &listChange{newKey: true, remove: slices.Concat(gone, keySet(a.Unvouched).without(o.linked.with(s.key)))}
		})
	case len(left) > 0 && account.Holder:
		_, err = s.changeList(func(a mls.Account) *listChange {
			if !a.Holder || !slices.ContainsFunc(a.Devices, left.has) {
				return nil
			}
			return &listChange{remove: left}
		})
	default:
		return nil
	}
	if err != nil {
		return err
	}
	account, err = s.pinnedAccount()
	for _, key := range marked.without(account.Devices) {
		err = cmp.Or(err, s.deleteFiles(leftName(key)))
	}
	return err
}

// keepRevoked returns those keys of noteRevoked that the account key has signed. A holder forgets the others.
// Any other device may yet import a list that has them.
func (s *session) keepRevoked(account mls.Account) (kept keySet, err error) {
	var stored keySet
	err = s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		t.get(revokedKey, &stored)
		return nil
	})
	kept = stored.where(everListed(account).has)
	if err == nil && account.Holder && len(kept) < len(stored) {
		err = s.store(revokedKey, kept)
	}
	return kept, err
}

// markedKeys returns those of the keys that have a marker of a logout.
func (s *session) markedKeys(keys keySet) (keySet, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	files, err := s.listFiles(leftDir)
	if permanent(err) {
		return nil, nil
	}
	return keys.where(func(key []byte) bool { return files[leftName(key)] != nil }), err
}

// replaceExposed is replaceKey and finishReplacing for an account key that a revoked device may have.
func (s *session) replaceExposed(ctx context.Context, f func(mls.Account) *listChange) error {
	exposed, err := s.e.stores(backupKey)
	if err == nil && !exposed {
		exposed, err = s.hasBackup()
	}
	if err == nil && exposed {
		err = s.store(exposedKey, true)
	}
	if err != nil {
		return err
	}
	err = s.replaceKey(f)
	if err == nil {
		err = s.store(revokedKey, nil)
	}
	if err != nil {
		return err
	}
	return s.finishReplacing(ctx)
}

// replaceKey is changeList for a new account key. finishReplacing must follow, and the next session sees to that after a crash.
func (s *session) replaceKey(f func(mls.Account) *listChange) error {
	if err := s.store(replacingKey, true); err != nil {
		return err
	}
	s.spawn(func() { // it waits for the running call, which may be cancelled at any step
		err := s.e.exclusive(s.ctx, func(s *session) error {
			if err := s.finishReplacing(s.ctx); err != nil {
				return err
			}
			return ignoreNoBackup(s.backUpIfDue())
		})
		s.report("finish replacing the account key", mls.DeviceScope, err)
	})
	_, err := s.changeList(f)
	return err
}

// finishReplacing has the contacts and the backup learn of a new account key.
func (s *session) finishReplacing(ctx context.Context) error {
	if replacing, err := s.e.stores(replacingKey); err != nil || !replacing {
		return err
	}
	if _, err := s.changeList(nil); err != nil { // the server's answer to the new list may have been lost
		return err
	}
	s.announce()
	for _, id := range s.e.pinned() { // until each has stored that a note is due
		if err := s.worker(id).do(ctx, func() error { return nil }); err != nil {
			return err
		}
	}
	defer signal(s.e.dirty)
	return s.changeAccount(func(t *txn) {
		var b backupState
		if t.get(backupKey, &b) {
			b.Stale, b.At = true, 0
			t.put(backupKey, b)
		}
		t.remove(replacingKey)
	})
}
