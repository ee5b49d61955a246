package chat

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Device is one that connects, as it presents itself.
type Device struct {
	ID       parley.DeviceID // zero: a client that names none
	Name     string          // up to 64 bytes
	Platform string          // up to 32 bytes
	// Token is the beginning of the SHA-256 of the token that it comes with, so
	// that revoking the device ends the token too; TokenExpires is until when it
	// matters.
	Token        [16]byte
	TokenExpires time.Time
}

// DeviceState is what a user is shown of one of his devices.
type DeviceState struct {
	ID             parley.DeviceID // zero: all clients that name none
	Name, Platform string
	Created        time.Time
	Seen           time.Time // while it is online, when it connected

	Push parley.PushProvider // 0 if it has no push address
}

// Seen says when a device that has gone was there last.
type Seen struct {
	User   parley.UserID
	Device parley.DeviceID
	At     time.Time
}

// connect writes down that a device has come. Where the disk is nearly full that
// cannot be, and reading goes on: it is let in unless what is known shuts it out.
func (s *Service) connect(ctx context.Context, by parley.Identity, d *Device) error {
	if err := checkText("device name", d.Name, rules.DeviceNameMax); err != nil {
		return err
	}
	if err := checkText("platform", d.Platform, rules.PlatformNameMax); err != nil {
		return err
	}
	err := s.storeDevice(ctx, by, d)
	if errors.Is(err, parley.DiskFull) || errors.Is(err, logend.ErrGone) {
		return s.admit(by, d)
	}
	return err
}

// Admits is parley.Revoked for a device that is shut out, and for any of a user who was erased.
// Otherwise it is parley.Suspended for a suspended user.
// It may wait for the user's home if that is another shard.
func (s *Service) Admits(by parley.Identity, d parley.DeviceID) error {
	if s.foreign(by.User) {
		return s.shards.admits(s.shards.life, by.User, &Device{ID: d})
	}
	if _, known := s.Subject(by.User); !known || s.isRetired(by.User) {
		return parley.Revoked
	}
	return cmp.Or(s.admit(by, &Device{ID: d}), s.checkSuspension(by.User))
}

// AdmitsToken returns parley.Revoked if a user has revoked the token with an ID; see Device.
// It may wait for the user's home if that is another shard.
func (d Directory) AdmitsToken(u parley.UserID, token [16]byte) error {
	if d.s.foreign(u) {
		if err := d.s.shards.admits(d.s.shards.life, u, &Device{Token: token}); !errors.Is(err, parley.Suspended) {
			return err
		}
		return nil
	}
	return d.s.admit(parley.Identity{User: u}, &Device{Token: token})
}

// admits is Admits for a user of another shard.
func (x *shards) admits(ctx context.Context, u parley.UserID, d *Device) error {
	users, err := x.exact(ctx, u)
	if err != nil {
		return err
	}
	var a rules.Account
	for _, r := range users[0].Value.Revoked {
		a.Revoked = append(a.Revoked, rules.Revoked{ID: r.ID, Token: r.Token, Expires: rules.Micros(r.TokenExpires)})
	}
	if !users[0].Exists() || users[0].Value.Retired || a.Barred(d.ID, d.Token, x.service.safeNow()) {
		return parley.Revoked
	}
	if users[0].Value.Suspended {
		return parley.Suspended
	}
	return nil
}

// admit refuses a device that is shut out.
func (s *Service) admit(by parley.Identity, d *Device) (err error) {
	now := s.safeNow()
	s.engine.View(s.place(by.User), func(v *engine.View) {
		if a := rules.AccountOf(v, by.User); a != nil && a.Barred(d.ID, d.Token, now) {
			err = parley.Revoked
		}
	})
	return err
}

// appendAccount applies a command about a user's account. That it may make the
// row is no growth which is refused where memory is full: then who is known could
// not come back, and there are no more accounts than users.
func (s *Service) appendAccount(ctx context.Context, by parley.Identity, kind uint8, body []byte) error {
	return s.append(ctx, s.place(by.User), by.Tenant, kind, body)
}

// seenMax bounds the devices of one batch to the log.
const seenMax = 1024

// Seen writes down when devices were there last: those who have no session any
// more. It waits for nothing, and returns those whom the log refuses now, of whom it
// may be told again. Where the store has ended it does nothing; what is lost by that
// was there at the last Beat.
func (s *Service) Seen(gone []Seen) (refused []Seen) {
	if s.shards != nil { // the log would refuse the whole batch
		gone = slices.DeleteFunc(slices.Clone(gone), func(x Seen) bool { return !s.owns(s.place(x.User)) })
	}
	for len(gone) > 0 {
		n := min(len(gone), seenMax)
		cmds := make([]engine.Command, n)
		for i := range gone[:n] {
			cmds[i] = engine.Command{
				Partition: s.place(gone[i].User), Kind: rules.KindSeen, Version: rules.CommandVersion, Tenant: s.tenant(gone[i].User),
				Body: rules.AppendSeen(nil, gone[i].User, gone[i].Device, rules.Micros(gone[i].At)),
			}
		}
		if code, ok := errors.AsType[parley.Code](s.tellLog(cmds)); ok && code.Retry() {
			return gone
		}
		gone = gone[n:]
	}
	return nil
}

// tenant is a user's.
func (s *Service) tenant(u parley.UserID) (t parley.TenantID) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if slot := v.Find(rules.UserKey(u)); slot != nil {
			t = slot.Row().(*rules.User).Tenant
		}
	})
	return t
}

// Beat writes down that this process lives. What it has online is taken to have
// been there at the last beat, should it be killed. Like Seen it waits for
// nothing.
func (s *Service) Beat(at time.Time) {
	if c := s.carries(rules.BeatsKey); c != nil {
		go func() {
			_ = c.beat(s.shards.values, rules.Beat{Epoch: s.epoch, At: min(rules.Micros(at), rules.Micros(s.now()))})
		}() // the next comes soon
		return
	}
	_ = s.tellLog([]engine.Command{{ // the next comes soon
		Partition: s.place(rules.BeatsKey.A), Kind: rules.KindBeat, Version: rules.CommandVersion, Body: rules.AppendBeat(nil, s.epoch, rules.Micros(at)),
	}})
}

// tellLog appends commands whose outcome nobody waits for.
func (s *Service) tellLog(cmds []engine.Command) error {
	return s.engine.Append(&engine.Batch{Commands: cmds, Done: func(*engine.Batch) {}})
}

// Devices lists a user's devices, in the order in which they came first. The
// nameless one, with the zero id, is among them if a client without a name ever
// connected.
func (s *Service) Devices(by parley.Identity) []DeviceState {
	var list []DeviceState
	s.engine.View(s.place(by.User), func(v *engine.View) {
		a := rules.AccountOf(v, by.User)
		if a == nil {
			return
		}
		for i := range a.Devices {
			d := &a.Devices[i]
			if d.Withdrawn() {
				continue
			}
			list = append(list, DeviceState{d.ID, d.Name, d.Platform, rules.TimeOf(d.Created), rules.TimeOf(s.seenAt(d)), d.PushProvider()})
		}
	})
	return list
}

// seenAt is when a device was there last: for one that a process had online when
// it was killed, the last beat of that process.
func (s *Service) seenAt(d *rules.AccountDevice) int64 {
	if d.Epoch == 0 || d.Epoch == s.epoch {
		return d.At
	}
	return max(d.At, s.earlier.Of(d.Epoch))
}

// beats is a copy of the signs of life of processes.
func (s *Service) beats() (r rules.Beats) {
	if c := s.carries(rules.BeatsKey); c != nil {
		r, _ = c.copies()
		return r
	}
	s.engine.View(s.place(rules.BeatsKey.A), func(v *engine.View) {
		if slot := v.Find(rules.BeatsKey); slot != nil {
			r.Epochs = slices.Clone(slot.Row().(*rules.Beats).Epochs)
		}
	})
	return r
}

// LastSeen is when some device of a user was there last, forgotten ones among them;
// zero if never. Of who is online now it says when he came.
func (s *Service) LastSeen(u parley.UserID) time.Time {
	at := int64(0)
	s.engine.View(s.place(u), func(v *engine.View) {
		a := rules.AccountOf(v, u)
		if a == nil {
			return
		}
		at = a.Gone
		for i := range a.Devices {
			at = max(at, s.seenAt(&a.Devices[i]))
		}
	})
	if at == 0 {
		return time.Time{}
	}
	return rules.TimeOf(at)
}

// Revoke shuts a device out: it is forgotten, and neither its id nor the token
// that it came with last is let in again. The sockets that it has are the
// caller's to end, afterwards. A device that is not known is parley.BadRequest.
//
// The device's keys leave the key directory, and Revoke returns after the user's encrypted
// conversations are marked. If that fails the device stays revoked; repeat the call, or
// KeyDirectory.FinishRevocations completes it.
func (s *Service) Revoke(ctx context.Context, by parley.Identity, d parley.DeviceID) error {
	finish, err := BeginRevoke(ctx, s, by, d)
	return cmp.Or(finish(), err)
}

// BeginRevoke is the part of Service.Revoke after which the device is no longer admitted. Call
// finish for the rest, also after an error. It waits for all of the user's shards.
func BeginRevoke(ctx context.Context, s *Service, by parley.Identity, d parley.DeviceID) (finish func() error, err error) {
	finish = func() error { return nil }
	if s.foreign(by.User) {
		return finish, forward(ctx, s, callRevoke, s.place(by.User), deviceRequest{by, d})
	}
	err = s.appendAccount(ctx, by, rules.KindRevoke, rules.AppendDevice(nil, by.User, d))
	if err == nil || errors.Is(err, parley.BadRequest) { // an evicted device is unknown, but can be pending
		finish = func() error { return KeysOf(s).finishRevocationsOf(ctx, by.User) }
	}
	return finish, err
}
