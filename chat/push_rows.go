package chat

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A push address is part of its device in the account row, so it goes when the device is
// revoked or forgotten, and when the user is erased.

// devicePush is never changed in place, so readers may keep it.
type devicePush struct {
	parley.PushAddress
	at int64 // of the last registration
}

func (d *accountDevice) pushProvider() parley.PushProvider {
	if d.push == nil {
		return 0
	}
	return d.push.Provider
}

// pushDigest identifies an address, whatever its keys and options are.
func pushDigest(a *parley.PushAddress) [16]byte {
	sum := sha256.Sum256([]byte(a.Address))
	return [16]byte(sum[:16])
}

func appendPushAddress(b []byte, a *parley.PushAddress) []byte {
	b = appendLongText(append(b, byte(a.Provider), byte(one(a.HidePreview))), a.Address)
	return appendText(appendText(b, string(a.P256DH)), string(a.Auth))
}

// pushKeyMax limits each key of an address. Like parley.PushAddressMax it is part of the rules.
const pushKeyMax = 128

func (d *decoder) pushAddress() (a parley.PushAddress) {
	provider, flags := parley.PushProvider(d.u8()), d.u8()
	a = parley.PushAddress{Provider: provider, HidePreview: flags == 1, Address: d.longText(), P256DH: []byte(d.text()), Auth: []byte(d.text())}
	d.bad = d.bad || flags > 1 || provider > parley.FCMInstallation || (provider == 0) != (a.Address == "") ||
		len(a.Address) > parley.PushAddressMax || max(len(a.P256DH), len(a.Auth)) > pushKeyMax
	return a
}

// appendPushes appends, for each device with an address: its index (1), the time of the
// registration (8) and the address.
func (a *account) appendPushes(b []byte) []byte {
	for i := range a.devices {
		if p := a.devices[i].push; p != nil {
			b = appendPushAddress(appendU64(append(b, byte(i)), uint64(p.at)), &p.PushAddress)
		}
	}
	return b
}

func (d *decoder) pushes(a *account) {
	for next := 0; len(d.b) > 0 && !d.bad; {
		i, at := int(d.u8()), int64(d.u64())
		p := &devicePush{d.pushAddress(), at}
		if d.bad = d.bad || i < next || i >= len(a.devices) || p.Provider == 0; !d.bad {
			a.devices[i].push, next = p, i+1
		}
	}
}

// applySetPush sets a device's address. It adds a device that has never connected, and notes
// the caller's token so that revoking the device also revokes that.
func applySetPush(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	u, id, token, expires, address := d.user(), d.device(), d.digest(), int64(d.u64()), d.pushAddress()
	if !d.whole() || id.IsZero() || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	was := &account{}
	if slot := tx.Find(accountKey(u)); slot != nil {
		was = slot.Row().(*account)
	}
	i := was.find(id)
	switch {
	case retired(tx, u) || was.barred(id, token, tx.Time()):
		return refuse(parley.Revoked)
	case address.Provider == 0 && (i < 0 || was.devices[i].push == nil):
		return engine.Result{Repeat: true}
	}
	a := changeAccount(tx, u)
	if address.Provider == 0 {
		a.devices[i].push = nil
		return engine.Result{}
	}
	if i < 0 {
		a.makeRoom(a.newestEpoch())
		dropDeviceKeys(tx, parley.Identity{Tenant: c.Tenant, User: u}, a)
		i, a.devices = len(a.devices), append(a.devices, accountDevice{id: id, created: tx.Time(), at: tx.Time()})
	}
	for k := range a.devices {
		if p := a.devices[k].push; p != nil && p.Address == address.Address { // the app was installed again
			a.devices[k].push = nil
		}
	}
	device := &a.devices[i]
	if device.push = (&devicePush{address, tx.Time()}); token != [16]byte{} {
		device.token, device.expires = token, expires
	}
	return engine.Result{}
}

// newestEpoch is that of the devices that are most likely online. It is never 0.
func (a *account) newestEpoch() uint64 {
	epoch := uint64(1)
	for i := range a.devices {
		epoch = max(epoch, a.devices[i].epoch)
	}
	return epoch
}

// applyDropPush removes an address that was last registered at or before a time.
func applyDropPush(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	u, digest, before := d.user(), d.digest(), int64(d.u64())
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(accountKey(u))
	if slot == nil || !known(tx, c, u) {
		return engine.Result{Repeat: true}
	}
	i := slices.IndexFunc(slot.Row().(*account).devices, func(d accountDevice) bool {
		return d.push != nil && d.push.at <= before && pushDigest(&d.push.PushAddress) == digest
	})
	if i < 0 {
		return engine.Result{Repeat: true}
	}
	tx.Change(slot).(*account).devices[i].push = nil
	return engine.Result{}
}

func (p *devicePush) address() parley.PushAddress {
	a := p.PushAddress
	a.P256DH, a.Auth = bytes.Clone(a.P256DH), bytes.Clone(a.Auth)
	return a
}
