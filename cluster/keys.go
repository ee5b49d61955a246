package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

const (
	// keysLow is the number of one-time packages below which a claim notifies the device.
	keysLow = 20

	// The rate limits of each user, in key packages.
	keysBurst        = 4096
	claimsPerSecond  = 20
	publishPerSecond = 10
	publishCostMin   = 20 // a small upload is still a write, and can start a revocation

	// revocationsEvery is how often the leader looks for revocations that no request completes.
	revocationsEvery = time.Second
)

// KeyStats counts the work of the key directory.
type KeyStats struct {
	Uploads     uint64 // accepted requests with key packages
	OneTime     uint64 // one-time packages handed out
	LastResort  uint64 // last-resort packages handed out
	RateLimited uint64 // claims and uploads rejected by a user's rate limit
	Revocations int    // signature keys whose conversations were not all marked at the last check
}

// keyRequests answers the requests to the key directory.
type keyRequests struct {
	sockets           Sockets
	service           *chat.Service // set by Router.Start
	claims, publishes *userLimit

	uploads, oneTime, lastResort, rateLimited atomic.Uint64
	revocations                               atomic.Int64
}

func newKeyRequests(sockets Sockets) *keyRequests {
	return &keyRequests{
		sockets:   sockets,
		claims:    newUserLimit(keysBurst, time.Second/claimsPerSecond),
		publishes: newUserLimit(keysBurst, time.Second/publishPerSecond),
	}
}

func (k *keyRequests) stats() KeyStats {
	return KeyStats{k.uploads.Load(), k.oneTime.Load(), k.lastResort.Load(), k.rateLimited.Load(), int(k.revocations.Load())}
}

// device returns the device of a job's session, which must have named one.
func (k *keyRequests) device(j *job) (parley.DeviceID, error) {
	device, _ := k.sockets.Device(j.session)
	if device.IsZero() {
		return device, fmt.Errorf("%w: end-to-end encryption needs a device ID; connect with the device parameter", parley.BadRequest)
	}
	return device, nil
}

func (k *keyRequests) publish(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	q := j.request.PublishKeys
	device, err := k.device(j)
	if err != nil {
		return nil, err
	}
	n := len(q.OneTime) + min(len(q.LastResort), 1)
	if n > 0 && !k.publishes.take(j.who.User, max(n, publishCostMin), time.Now()) {
		k.rateLimited.Add(1)
		return nil, fmt.Errorf("%w: rate limit of %d published key packages per second reached; retry later", parley.Overloaded, publishPerSecond)
	}
	if err := chat.KeysOf(k.service).Publish(ctx, j.who, device, chat.KeyUpload{Serial: q.Serial, OneTime: q.OneTime, LastResort: q.LastResort}); err != nil {
		return nil, err
	}
	if n > 0 {
		k.uploads.Add(1)
	}
	return k.status(j.who.User, device), nil
}

func (k *keyRequests) status(u parley.UserID, device parley.DeviceID) *wire.ServerMessage {
	st := chat.KeysOf(k.service).Status(u, device)
	return &wire.ServerMessage{KeyStatus: &wire.KeyStatus{
		SignatureKey: st.SignatureKey, Serial: st.Serial, OneTime: uint32(st.OneTime), Expires: micros(st.Expires), Now: micros(st.Now),
	}}
}

func (k *keyRequests) claim(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	q := j.request.ClaimKeys
	if _, err := k.device(j); err != nil {
		return nil, err
	}
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	devices := make([]chat.DeviceKey, len(q.Devices))
	for i, d := range q.Devices {
		if len(d.Device) != len(parley.DeviceID{}) || len(d.SignatureKey) != len(devices[i].Key) {
			return nil, fmt.Errorf("%w: devices[%d] has a %d-byte device ID and a %d-byte signature key; they must have 16 and 32", parley.BadRequest, i, len(d.Device), len(d.SignatureKey))
		}
		devices[i] = chat.DeviceKey{Device: parley.DeviceID(d.Device), Key: [32]byte(d.SignatureKey)}
		if u, ok := k.service.User(j.who.Tenant, d.User); ok { // an unknown user is no member
			devices[i].User = u
		}
	}
	if !k.claims.take(j.who.User, min(len(devices), chat.ClaimMax), time.Now()) {
		k.rateLimited.Add(1)
		return nil, fmt.Errorf("%w: rate limit of %d claimed key packages per second reached; retry later", parley.Overloaded, claimsPerSecond)
	}
	claimed, err := chat.KeysOf(k.service).Claim(ctx, j.who, c, devices)
	if err != nil {
		return nil, err
	}
	out := &wire.KeyPackages{Packages: make([][]byte, len(claimed))}
	for i, got := range claimed {
		if out.Packages[i] = got.Package; got.Package == nil {
			continue
		}
		if got.LastResort {
			k.lastResort.Add(1)
		} else {
			k.oneTime.Add(1)
		}
		if got.Left < keysLow && !slices.Contains(devices[i+1:], devices[i]) {
			k.notifyLow(devices[i].User, devices[i].Device)
		}
	}
	return &wire.ServerMessage{KeyPackages: out}, nil
}

// notifyLow sends the KeyStatus hint to the sessions of a device.
func (k *keyRequests) notifyLow(u parley.UserID, device parley.DeviceID) {
	sessions := slices.DeleteFunc(k.sockets.Sessions(u, nil), func(session wire.SessionID) bool {
		d, _ := k.sockets.Device(session)
		return d != device
	})
	if len(sessions) > 0 {
		k.sockets.Hint(sessions, k.status(u, device))
	}
}

// finishRevocations completes the revocations that no request waits for, until the router
// closes: those of evicted devices, and those that a crash, a failover or an error interrupted.
func (k *keyRequests) finishRevocations(r *Router) {
	for {
		left, err := chat.KeysOf(k.service).FinishRevocations(r.context)
		k.revocations.Store(int64(left))
		wait := revocationsEvery
		if code, ok := errors.AsType[parley.Code](err); err != nil && (!ok || !code.Retry()) && r.context.Err() == nil {
			r.opts.Logger.Error("cannot mark the encrypted conversations of a revoked device; retrying", "err", err)
			wait *= 10
		}
		select {
		case <-r.closed:
			return
		case <-time.After(wait):
		}
	}
}
