package chat

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Apply does not know a request's token, so what a read-only one may do to a stored role or device is checked here.

var (
	errStaffLeaves  = fmt.Errorf("%w; an owner or admin cannot leave with it", readonly.ErrRefused)
	errFullDevice   = fmt.Errorf("%w; it cannot change the push address of a device that a full token has used", readonly.ErrRefused)
	errNoDeviceRoom = fmt.Errorf("%w; it cannot add this device to the user's %d", readonly.ErrRefused, rules.DevicesMax)
)

// checkReaderLeaves lets a read-only token end only a membership without a role.
func (s *Service) checkReaderLeaves(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	if !readonly.In(ctx) {
		return nil
	}
	staff := false
	err := s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		m := row.Member(by.User)
		staff = !m.None() && m.Role() > parley.RoleMember
	})
	if staff {
		return errStaffLeaves
	}
	return err
}

// storeDevice appends the connect command of a device. A read-only token's login leaves a full token's device its labels,
// and its token while that is valid. If there is no room, it is admitted without being stored.
func (s *Service) storeDevice(ctx context.Context, by parley.Identity, d *Device) error {
	stored := rules.AccountDevice{
		ID: d.ID, Name: d.Name, Platform: d.Platform, Token: d.Token, Expires: rules.HeldInFull.Expiry(d.TokenExpires), Epoch: s.epoch,
	}
	if !readonly.In(ctx) {
		return s.appendForFullToken(ctx, by, d, rules.KindConnect, rules.AppendConnect(nil, by.User, &stored))
	}
	defer s.deviceLocks.lock(ctx, by.User)()
	if err := ctx.Err(); err != nil { // it may have waited for long
		return err
	}
	ctx = context.WithoutCancel(ctx) // the lock must last until apply
	if err := s.admit(by, d); err != nil {
		return err
	}
	devices := s.storedDevices(by.User)
	stored.Expires = rules.HeldByReader.Expiry(d.TokenExpires)
	switch known := findDevice(devices, d.ID); {
	case known == nil:
		if room, err := s.makeRoom(ctx, by, devices, d.ID); !room {
			return err
		}
	case known.Holder() == rules.HeldByReader:
	case s.hasValidFullToken(by, known):
		stored.Name, stored.Platform, stored.Token, stored.Expires = known.Name, known.Platform, known.Token, known.Expires
	default:
		stored.Name, stored.Platform, stored.Expires = known.Name, known.Platform, rules.HeldByBoth.Expiry(d.TokenExpires)
	}
	return s.appendAccount(ctx, by, rules.KindConnect, rules.AppendConnect(nil, by.User, &stored))
}

// appendForFullToken appends a command that can add a full token's device. Apply would evict by push address and age, so at
// the limit it first withdraws a device of read-only tokens.
func (s *Service) appendForFullToken(ctx context.Context, by parley.Identity, d *Device, kind uint8, body []byte) error {
	unlock := s.deviceLocks.share(ctx, by.User)
	if !s.isNewBesideReaders(by.User, d.ID) {
		defer unlock()
		return s.appendAccount(ctx, by, kind, body)
	}
	unlock()
	defer s.deviceLocks.lock(ctx, by.User)()
	if err := cmp.Or(ctx.Err(), s.admit(by, d)); err != nil { // it may have waited for long
		return err
	}
	ctx = context.WithoutCancel(ctx) // the lock must last until apply
	if devices := s.storedDevices(by.User); findDevice(devices, d.ID) == nil {
		if _, err := s.makeRoom(ctx, by, devices, d.ID); err != nil {
			return err
		}
	}
	return s.appendAccount(ctx, by, kind, body)
}

// isNewBesideReaders reports whether a user lacks a device, and has some that only read-only tokens have used.
func (s *Service) isNewBesideReaders(u parley.UserID, id parley.DeviceID) (is bool) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil && !id.IsZero() && findDevice(a.Devices, id) == nil {
			is = slices.ContainsFunc(a.Devices, func(d rules.AccountDevice) bool { return d.Holder() == rules.HeldByReader })
		}
	})
	return is
}

// storedDevices returns a copy of a user's devices, also the withdrawn ones.
func (s *Service) storedDevices(u parley.UserID) (devices []rules.AccountDevice) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil {
			devices = slices.Clone(a.Devices)
		}
	})
	return devices
}

func findDevice(devices []rules.AccountDevice, id parley.DeviceID) *rules.AccountDevice {
	if i := slices.IndexFunc(devices, func(d rules.AccountDevice) bool { return d.ID == id }); i >= 0 {
		return &devices[i]
	}
	return nil
}

// hasValidFullToken reports whether revoking a device would revoke a full token.
func (s *Service) hasValidFullToken(by parley.Identity, d *rules.AccountDevice) bool {
	return d.Holder() == rules.HeldInFull && d.Expires > s.safeNow() && s.admit(by, &Device{Token: d.Token}) == nil
}

// makeRoom reports whether a device can be added without evicting that of a full token. Apply evicts
// a withdrawn device first, so it withdraws the least recently seen device of read-only tokens if necessary.
func (s *Service) makeRoom(ctx context.Context, by parley.Identity, devices []rules.AccountDevice, id parley.DeviceID) (bool, error) {
	named := slices.DeleteFunc(slices.Clone(devices), func(d rules.AccountDevice) bool { return d.ID.IsZero() })
	if id.IsZero() || len(named) < rules.DevicesMax {
		return true, nil
	}
	var oldest *rules.AccountDevice
	withdrawn := false
	for i := range named {
		switch d := &named[i]; {
		case d.Withdrawn() && s.hasValidFullToken(by, d): // it is listed so that its token can be revoked
			return false, nil
		case d.Withdrawn():
			withdrawn = true
		case d.Holder() == rules.HeldByReader && (oldest == nil || d.At < oldest.At):
			oldest = d
		}
	}
	if withdrawn || oldest == nil {
		return withdrawn, nil
	}
	err := s.appendAccount(ctx, by, rules.KindWithdraw, rules.AppendDevice(nil, by.User, oldest.ID))
	return err == nil, err
}

// storePush appends the command that sets or removes a device's push address.
func (s *Service) storePush(ctx context.Context, by parley.Identity, d *Device, a *parley.PushAddress) error {
	command := func(token [16]byte, holder rules.Holder) []byte {
		body := append(rules.AppendDevice(nil, by.User, d.ID), token[:]...)
		body = rules.AppendU64(body, uint64(holder.Expiry(d.TokenExpires)))
		return rules.AppendPushAddress(body, a)
	}
	store := func(token [16]byte, holder rules.Holder) error {
		return s.appendAccount(ctx, by, rules.KindSetPush, command(token, holder))
	}
	if !readonly.In(ctx) && a.Provider != 0 {
		return s.appendForFullToken(ctx, by, d, rules.KindSetPush, command(d.Token, rules.HeldInFull))
	}
	if !readonly.In(ctx) { // a removal adds no device
		defer s.deviceLocks.share(ctx, by.User)()
		return store(d.Token, rules.HeldInFull)
	}
	defer s.deviceLocks.lock(ctx, by.User)()
	if err := ctx.Err(); err != nil { // it may have waited for long
		return err
	}
	ctx = context.WithoutCancel(ctx) // the lock must last until apply
	if err := s.checkReaderPush(ctx, by, d.ID, a); err != nil {
		return err
	}
	devices := s.storedDevices(by.User)
	switch known := findDevice(devices, d.ID); {
	case known != nil && known.Holder() != rules.HeldByReader:
		return store([16]byte{}, rules.HeldInFull) // without a token, the command only renews the address
	case known != nil || a.Provider == 0:
	case d.Token == [16]byte{}: // a session's device that is not stored; the command could not record its holder
		return errNoDeviceRoom
	default:
		if room, err := s.makeRoom(ctx, by, devices, d.ID); !room {
			return cmp.Or(err, errNoDeviceRoom)
		}
	}
	return store(d.Token, rules.HeldByReader)
}

// checkReaderPush keeps a read-only token from changing the push address of a full token's device, and from taking it for
// another device. It may renew what is stored, as apps do at each start.
func (s *Service) checkReaderPush(ctx context.Context, by parley.Identity, id parley.DeviceID, a *parley.PushAddress) error {
	if !readonly.In(ctx) {
		return nil
	}
	for _, known := range s.storedDevices(by.User) {
		var stored parley.PushAddress
		if known.Push != nil {
			stored = known.Push.PushAddress
		}
		changes := known.ID == id && !bytes.Equal(rules.AppendPushAddress(nil, &stored), rules.AppendPushAddress(nil, a))
		takes := known.ID != id && a.Provider != 0 && stored.Address == a.Address
		if known.Holder() != rules.HeldByReader && (changes || takes) {
			return errFullDevice
		}
	}
	return nil
}
