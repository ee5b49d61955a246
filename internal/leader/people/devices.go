package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/lastseen"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Devices lists and revokes devices, and keeps their push addresses. It runs at the user's home,
// to which all their sessions are attached. Set the fields before use.
type Devices struct {
	Service *chat.Service
	Sockets Sockets
	Seen    *lastseen.Tracker
	Push    chat.PushRegistry // nil if the server sends no notifications

	Revocations *Revocations
}

// HandleDevices is the work.Handler of a request for the user's devices. Clients without a device ID appear
// as one device while any is connected. A connected device that was evicted from the stored list
// appears with its ID alone, so that the user sees everyone who is using their account.
func (d *Devices) HandleDevices(_ context.Context, j *work.Job) (*wire.ServerMessage, error) {
	u := j.Who.User
	current, _ := d.Sockets.Device(j.Session)
	list := slices.DeleteFunc(d.Service.Devices(j.Who), func(s chat.DeviceState) bool {
		return s.ID.IsZero() && !d.Seen.Connected(u, s.ID)
	})
	for _, session := range d.Sockets.Sessions(u, nil) {
		id, ok := d.Sockets.Device(session)
		if ok && !slices.ContainsFunc(list, func(s chat.DeviceState) bool { return s.ID == id }) {
			list = append(list, chat.DeviceState{ID: id})
		}
	}
	out := &wire.Devices{Devices: make([]*wire.Device, len(list))}
	for i, s := range list {
		out.Devices[i] = &wire.Device{
			Name: s.Name, Platform: s.Platform, Created: convert.Micros(s.Created), LastSeen: convert.Micros(s.Seen),
			Online: d.Seen.Connected(u, s.ID), Current: s.ID == current, Push: wire.PushProvider(s.Push),
		}
		if !s.ID.IsZero() {
			out.Devices[i].Device = s.ID[:]
			out.Devices[i].Key = chat.KeysOf(d.Service).Status(u, s.ID).SignatureKey
		}
	}
	return &wire.ServerMessage{Devices: out}, nil
}

// HandleRevokeDevice is the work.Handler of a request to revoke a device. A session that revokes its own
// device or token is closed after the reply, unless other shards delay that for seconds.
func (d *Devices) HandleRevokeDevice(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	var id parley.DeviceID
	copy(id[:], j.Request.RevokeDevice.Device)
	u := j.Who.User
	own, open := d.Sockets.Device(j.Session)
	itself := open && own == id
	return work.Done(d.revoke(ctx, j.Who, id, func() {
		if !itself {
			d.disconnect(u, id)
		}
		j.Then = func() {
			if itself {
				d.disconnect(u, id)
			}
			d.endRevokedTokens(u)
		}
	}))
}

// HandleWithdrawDevice is the work.Handler of a request to log the session's device out.
func (d *Devices) HandleWithdrawDevice(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	device, _ := d.Sockets.Device(j.Session)
	return work.Done(chat.KeysOf(d.Service).Withdraw(ctx, j.Who, device))
}

// Revoke revokes a device and closes its sessions, and those that use its last token.
func (d *Devices) Revoke(ctx context.Context, who parley.Identity, id parley.DeviceID) error {
	return d.revoke(ctx, who, id, func() {
		d.disconnect(who.User, id)
		d.endRevokedTokens(who.User)
	})
}

// revoke calls revoked if the device's sessions must be closed. It does so before it marks the
// user's encrypted conversations, which can fail or wait for another shard.
func (d *Devices) revoke(ctx context.Context, who parley.Identity, id parley.DeviceID, revoked func()) error {
	finish, err := chat.BeginRevoke(ctx, d.Service, who, id)
	if errors.Is(err, parley.BadRequest) && d.Seen.Connected(who.User, id) {
		err = nil // it was evicted from the list; if it reconnects, it is listed and can be revoked
	}
	if err == nil || errors.Is(d.Service.Admits(who, id), parley.Revoked) {
		revoked()
		d.Revocations.Recheck(who.User)
	}
	return cmp.Or(finish(), err)
}

func (d *Devices) disconnect(u parley.UserID, id parley.DeviceID) {
	d.Sockets.EndDevice(u, id, wire.CloseRevoked, parley.Revoked.String())
}

// DisconnectAll closes all sessions of an erased user.
func (d *Devices) DisconnectAll(u parley.UserID) {
	for _, session := range d.Sockets.Sessions(u, nil) {
		if id, ok := d.Sockets.Device(session); ok {
			d.disconnect(u, id)
		}
	}
}

// HandleSetPush is the work.Handler of a request to set or remove the device's push address.
func (d *Devices) HandleSetPush(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.SetPush
	isAPNs := q.Provider == wire.PushProvider(parley.APNs) || q.Provider == wire.PushProvider(parley.APNsSandbox)
	device, _ := d.Sockets.Device(j.Session)
	switch {
	case q.Provider < 0 || q.Provider > wire.PushProvider(parley.FCMInstallation):
		return nil, fmt.Errorf("%w: unknown push provider %d", parley.BadRequest, q.Provider)
	case (q.Topic == "") != (q.TopicAddress == ""), q.Topic != "" && q.Address != "":
		return nil, fmt.Errorf("%w: with a topic, and only then, put the device token in topic_address instead of address", parley.BadRequest)
	case q.Provider == 0 && q.Address+q.TopicAddress != "": // also a provider whose name the JSON decoder does not know
		return nil, fmt.Errorf("%w: a push address needs a known provider; leave both out to remove the address", parley.BadRequest)
	case d.Push == nil && q.Provider == 0:
		return work.Done(nil)
	case d.Push == nil:
		return nil, fmt.Errorf("%w: this server sends no push notifications", parley.Unsupported)
	case device.IsZero():
		return nil, fmt.Errorf("%w: a push address needs a device; connect with the device parameter", parley.BadRequest)
	case isAPNs && q.Address+q.TopicAddress == "":
		return nil, fmt.Errorf("%w: the APNs address is empty", parley.BadRequest)
	}
	var address parley.PushAddress
	if q.Provider != 0 {
		address = parley.PushAddress{
			Provider: parley.PushProvider(q.Provider), Address: cmp.Or(q.Address, q.TopicAddress), P256DH: q.P256Dh, Auth: q.Auth,
			HidePreview: q.HidePreview, DataOnly: q.DataOnly, Topic: q.Topic,
		}
	}
	return work.Done(d.Push.Set(ctx, j.Who, chat.Device{ID: device}, address)) // the token was stored when the device connected
}

// HandlePush is the work.Handler of a request for the device's push settings.
func (d *Devices) HandlePush(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	out := &wire.PushSettings{}
	if r := d.Push; r != nil {
		out.Web, out.Apns, out.Fcm, out.WebKey = r.Offers(parley.WebPush), r.Offers(parley.APNs), r.Offers(parley.FCM), r.WebKey()
		device, _ := d.Sockets.Device(j.Session)
		for _, t := range r.Of(j.Who.User) {
			if t.Device == device && d.showsAddress(ctx, j.Who.User, device) {
				out.Provider, out.Address, out.HidePreview = wire.PushProvider(t.Provider), t.Address, t.HidePreview
				out.DataOnly, out.Topic = t.DataOnly, t.Topic
			}
		}
	}
	return &wire.ServerMessage{PushSettings: out}, nil
}

// showsAddress reports whether a request may see a device's push address. Any account can take an address that it knows,
// so a read-only token sees only those of its own kind.
func (d *Devices) showsAddress(ctx context.Context, u parley.UserID, id parley.DeviceID) (shows bool) {
	if !readonly.In(ctx) {
		return true
	}
	ofReader := func(x rules.AccountDevice) bool { return x.ID == id && x.Holder() == rules.HeldByReader }
	e := d.Service.Engine()
	e.View(e.Partition(parley.DefaultTenant, u), func(v *engine.View) {
		a := rules.AccountOf(v, u)
		shows = a != nil && slices.ContainsFunc(a.Devices, ofReader)
	})
	return shows
}
