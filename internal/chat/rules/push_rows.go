package rules

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// A push address is part of its device in the account row, so it goes when the device is
// revoked or forgotten, and when the user is erased.

// DevicePush is never changed in place, so readers may keep it.
type DevicePush struct {
	parley.PushAddress
	At int64 // of the last registration
}

// PushProvider returns 0 if the device has no push address.
func (d *AccountDevice) PushProvider() parley.PushProvider {
	if d.Push == nil {
		return 0
	}
	return d.Push.Provider
}

// PushDigest identifies an address, whatever its keys and options are.
func PushDigest(a *parley.PushAddress) [16]byte {
	sum := sha256.Sum256([]byte(a.Address))
	return [16]byte(sum[:16])
}

// The options of a stored address.
const (
	pushHidesPreview uint8 = 1 << iota
	pushDataOnly           // since Version5
	pushHasTopic           // since Version9
)

// AppendPushAddress appends an address with its keys and options.
func AppendPushAddress(b []byte, a *parley.PushAddress) []byte {
	options := flagIf(pushHidesPreview, a.HidePreview) | flagIf(pushDataOnly, a.DataOnly) | flagIf(pushHasTopic, a.Topic != "")
	b = AppendLongText(append(b, byte(a.Provider), options), a.Address)
	b = AppendText(AppendText(b, string(a.P256DH)), string(a.Auth))
	if a.Topic != "" {
		b = AppendText(b, a.Topic)
	}
	return b
}

// PushTopicMax limits the topic of an address. It is part of the rules.
const PushTopicMax = 255

// ValidPushTopic reports whether an address can be stored with its topic, which is not empty.
func ValidPushTopic(a *parley.PushAddress) bool {
	return a.Topic != "" && len(a.Topic) <= PushTopicMax && (a.Provider == parley.APNs || a.Provider == parley.APNsSandbox)
}

// PushKeyMax limits each key of an address. Like parley.PushAddressMax it is part of the rules.
const PushKeyMax = 128

// PushAddress reads what AppendPushAddress wrote.
func (d *Decoder) PushAddress() (a parley.PushAddress) {
	provider, flags := parley.PushProvider(d.U8()), d.U8()
	a = parley.PushAddress{Provider: provider, Address: d.LongText(), P256DH: []byte(d.Text()), Auth: []byte(d.Text())}
	a.HidePreview, a.DataOnly = flags&pushHidesPreview != 0, flags&pushDataOnly != 0
	if flags&pushHasTopic != 0 {
		a.Topic = d.Text()
		d.Bad = d.Bad || !ValidPushTopic(&a)
	}
	d.Bad = d.Bad || flags >= 2*pushHasTopic || provider > parley.FCMInstallation || (provider == 0) != (a.Address == "") ||
		len(a.Address) > parley.PushAddressMax || max(len(a.P256DH), len(a.Auth)) > PushKeyMax
	return a
}

// appendPushes appends, for each device with an address: its index (1), the time of the
// registration (8) and the address.
func (a *Account) appendPushes(b []byte) []byte {
	for i := range a.Devices {
		if p := a.Devices[i].Push; p != nil {
			b = AppendPushAddress(AppendU64(append(b, byte(i)), uint64(p.At)), &p.PushAddress)
		}
	}
	return b
}

func (d *Decoder) pushes(a *Account) {
	for next := 0; len(d.Rest) > 0 && !d.Bad; {
		i, at := int(d.U8()), int64(d.U64())
		p := &DevicePush{d.PushAddress(), at}
		d.Bad = d.Bad || i < next || i >= len(a.Devices) || p.Provider == 0
		if !d.Bad {
			a.Devices[i].Push, next = p, i+1
		}
	}
}

// setPush sets a device's address. It adds a device that has never connected, and notes
// the caller's token so that revoking the device also revokes that.
func (*Machine) setPush(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, id, token, expires, address := d.User(), d.device(), d.digest(), int64(d.U64()), d.PushAddress()
	if !d.Whole() || id.IsZero() || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	if address.DataOnly && !enabled(tx, Version5) && !mutant.On(mutant.DataOnlyUnderOldRules) {
		return refuse(parley.BadRequest) // as 0.2.0 does
	}
	if address.Topic != "" && !enabled(tx, Version9) {
		return refuse(parley.BadRequest) // as 0.6.0 does
	}
	was := &Account{}
	if slot := tx.Find(accountKey(u)); slot != nil {
		was = slot.Row().(*Account)
	}
	i := was.find(id)
	switch {
	case retired(tx, u) || was.Barred(id, token, tx.Time()):
		return refuse(parley.Revoked)
	case address.Provider == 0 && (i < 0 || was.Devices[i].Push == nil):
		return engine.Result{Repeat: true}
	}
	a := changeAccount(tx, u)
	if address.Provider == 0 {
		a.Devices[i].Push = nil
		return engine.Result{}
	}
	if i < 0 {
		a.makeRoom(tx, u, a.newestEpoch())
		dropDeviceKeys(tx, parley.Identity{Tenant: c.Tenant, User: u}, a)
		i, a.Devices = len(a.Devices), append(a.Devices, AccountDevice{ID: id, Created: tx.Time(), At: tx.Time()})
	}
	for k := range a.Devices {
		if p := a.Devices[k].Push; p != nil && p.Address == address.Address { // the app was installed again
			a.Devices[k].Push = nil
		}
	}
	device := &a.Devices[i]
	device.Created = cmp.Or(device.Created, tx.Time()) // it may have been withdrawn
	device.Push = &DevicePush{address, tx.Time()}
	if token != [16]byte{} {
		device.Token, device.Expires = token, expires
	}
	return engine.Result{}
}

// newestEpoch is that of the devices that are most likely online. It is never 0.
func (a *Account) newestEpoch() uint64 {
	epoch := uint64(1)
	for i := range a.Devices {
		epoch = max(epoch, a.Devices[i].Epoch)
	}
	return epoch
}

// dropPush removes an address that was last registered at or before a time.
func (*Machine) dropPush(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, digest, before := d.User(), d.digest(), int64(d.U64())
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(accountKey(u))
	if slot == nil || !known(tx, c, u) {
		return engine.Result{Repeat: true}
	}
	i := slices.IndexFunc(slot.Row().(*Account).Devices, func(d AccountDevice) bool {
		return d.Push != nil && d.Push.At <= before && PushDigest(&d.Push.PushAddress) == digest
	})
	if i < 0 {
		return engine.Result{Repeat: true}
	}
	tx.Change(slot).(*Account).Devices[i].Push = nil
	return engine.Result{}
}

// CopyAddress returns a deep copy of the address.
func (p *DevicePush) CopyAddress() parley.PushAddress {
	a := p.PushAddress
	a.P256DH, a.Auth = bytes.Clone(a.P256DH), bytes.Clone(a.Auth)
	return a
}
