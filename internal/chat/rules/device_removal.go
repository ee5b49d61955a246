package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Withdrawn reports whether the device has logged out. It stays in the account, so that a thief
// cannot put its token beyond revocation.
func (d *AccountDevice) Withdrawn() bool { return d.Created == 0 }

// signedIn reports whether the account has a device that is not withdrawn.
func (a *Account) signedIn(id parley.DeviceID) bool {
	i := a.find(id)
	return i >= 0 && !a.Devices[i].Withdrawn()
}

// withdraw removes a device's keys, labels and push address. Unlike revoke, it lets the device
// and its token connect again.
func (*Machine) withdraw(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, id := d.User(), d.device()
	if !d.Whole() || id.IsZero() || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(accountKey(u))
	if slot == nil || !slot.Row().(*Account).signedIn(id) {
		return engine.Result{Repeat: true}
	}
	a := tx.Change(slot).(*Account)
	device := &a.Devices[a.find(id)]
	device.Created, device.Name, device.Platform, device.Push = 0, "", "", nil
	dropDeviceKeys(tx, parley.Identity{Tenant: c.Tenant, User: u}, a)
	return engine.Result{}
}

// evictionRank orders a user's devices for eviction, the lowest first. A push address outranks keys,
// because every browser that signs in publishes keys. Before rules version 5, all ranks are equal.
func evictionRank(tx *engine.Tx, u parley.UserID, d *AccountDevice) (rank int) {
	if !enabled(tx, Version5) {
		return 0
	}
	if d.Withdrawn() {
		return -1
	}
	if d.Push != nil {
		rank += 2
	}
	if k := FindRingDevice(tx.Find(KeyRingKey(u)), d.ID); k != nil && k.Usable(tx.Time()) {
		rank++
	}
	return rank
}
