// Package encryption handles the requests of end-to-end encryption: key packages, device lists and
// MLS groups.
package encryption

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/ratelimit"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/shard"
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

	// revocationsEvery is how often a leader whose log advances looks for revocations that no request completes.
	revocationsEvery = time.Second
)

// Sockets is the part of leader.Sockets that finds and notifies devices.
type Sockets interface {
	Device(session wire.SessionID) (parley.DeviceID, bool)
	Sessions(u parley.UserID, into []wire.SessionID) []wire.SessionID
	Hint(to []wire.SessionID, m *wire.ServerMessage)
	Flush()
}

// KeyStats has the fields of cluster.KeyStats.
type KeyStats struct {
	Uploads     uint64 // accepted requests with key packages
	OneTime     uint64 // one-time packages handed out
	LastResort  uint64 // last-resort packages handed out
	RateLimited uint64 // claims and uploads rejected by a user's rate limit
	Revocations int    // signature keys whose conversations were not all marked at the last check
}

// Keys handles the requests to the key directory.
type Keys struct {
	sockets           Sockets
	service           *chat.Service
	claims, publishes *ratelimit.PerUser

	listReads, listWrites *ratelimit.PerUser

	uploads, oneTime, lastResort, rateLimited atomic.Uint64
	revocations                               atomic.Int64
}

// lowCall asks the home of some devices to notify them that they have few key packages left.
var lowCall = shard.Method[[]chat.DeviceKey, bool]{Name: "leader.keys-low"}

// StartKeys returns the handlers, and completes revocations until the pool closes.
func StartKeys(s *chat.Service, sockets Sockets, pool *work.Pool, logger *slog.Logger) *Keys {
	k := &Keys{
		sockets: sockets, service: s,
		claims:    ratelimit.New(keysBurst, time.Second/claimsPerSecond),
		publishes: ratelimit.New(keysBurst, time.Second/publishPerSecond),

		listReads:  ratelimit.New(listReadsBurst, time.Second/listReadsPerSecond),
		listWrites: ratelimit.New(listWritesBurst, time.Second/listWritesPerSecond),
	}
	if peers := chat.PeersOf(s); peers != nil {
		lowCall.Handle(peers, func(_ context.Context, devices []chat.DeviceKey) (bool, error) {
			k.hintLow(devices)
			sockets.Flush()
			return true, nil
		})
	}
	pool.Follow(revocationsEvery, func() time.Duration { return k.finishRevocations(pool, logger) }).Within(0)
	return k
}

// Stats returns the counters.
func (k *Keys) Stats() KeyStats {
	return KeyStats{k.uploads.Load(), k.oneTime.Load(), k.lastResort.Load(), k.rateLimited.Load(), int(k.revocations.Load())}
}

// device returns the device of a job's session, which must have named one.
func (k *Keys) device(j *work.Job) (parley.DeviceID, error) {
	device, _ := k.sockets.Device(j.Session)
	if device.IsZero() {
		return device, fmt.Errorf("%w: end-to-end encryption needs a device ID; connect with the device parameter", parley.BadRequest)
	}
	return device, nil
}

// HandlePublishKeys is the work.Handler of a request to publish key packages.
func (k *Keys) HandlePublishKeys(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.PublishKeys
	device, err := k.device(j)
	if err != nil {
		return nil, err
	}
	n := len(q.OneTime) + min(len(q.LastResort), 1)
	if n > 0 && !k.publishes.Take(j.Who.User, max(n, publishCostMin), time.Now()) {
		k.rateLimited.Add(1)
		return nil, fmt.Errorf("%w: rate limit of %d published key packages per second reached; retry later", parley.Overloaded, publishPerSecond)
	}
	upload := chat.KeyUpload{Serial: q.Serial, OneTime: q.OneTime, LastResort: q.LastResort}
	if err := chat.KeysOf(k.service).Publish(ctx, j.Who, device, upload); err != nil {
		return nil, err
	}
	if n > 0 {
		k.uploads.Add(1)
	}
	return k.status(j.Who.User, device), nil
}

func (k *Keys) status(u parley.UserID, device parley.DeviceID) *wire.ServerMessage {
	st := chat.KeysOf(k.service).Status(u, device)
	return &wire.ServerMessage{KeyStatus: &wire.KeyStatus{
		SignatureKey: st.SignatureKey,
		Serial:       st.Serial,
		OneTime:      uint32(st.OneTime),
		Expires:      convert.Micros(st.Expires),
		Now:          convert.Micros(st.Now),
	}}
}

// HandleClaimKeys is the work.Handler of a request to claim key packages.
func (k *Keys) HandleClaimKeys(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.ClaimKeys
	if _, err := k.device(j); err != nil {
		return nil, err
	}
	devices, subjects := make([]chat.DeviceKey, len(q.Devices)), make([]string, len(q.Devices))
	for i, d := range q.Devices {
		if len(d.Device) != len(parley.DeviceID{}) || len(d.SignatureKey) != len(devices[i].Key) {
			return nil, fmt.Errorf("%w: devices[%d] has a %d-byte device ID and a %d-byte signature key; they must have 16 and 32",
				parley.BadRequest, i, len(d.Device), len(d.SignatureKey))
		}
		devices[i], subjects[i] = chat.DeviceKey{Device: parley.DeviceID(d.Device), Key: [32]byte(d.SignatureKey)}, d.User
	}
	if !k.claims.Take(j.Who.User, min(len(devices), chat.ClaimMax), time.Now()) {
		k.rateLimited.Add(1)
		return nil, fmt.Errorf("%w: rate limit of %d claimed key packages per second reached; retry later", parley.Overloaded, claimsPerSecond)
	}
	users, err := chat.DirectoryOf(k.service).Find(ctx, j.Who.Tenant, subjects[:min(len(subjects), chat.ClaimMax)]...) // Claim rejects more
	if err != nil {
		return nil, err
	}
	for i, u := range users {
		devices[i].User = u // zero for an unknown user, who is no member
	}
	claimed, err := chat.KeysOf(k.service).Claim(ctx, j.Who, j.Conversation, devices)
	if err != nil {
		return nil, err
	}
	out := &wire.KeyPackages{Packages: make([][]byte, len(claimed))}
	var low []chat.DeviceKey
	for i, got := range claimed {
		out.Packages[i] = got.Package
		if got.Package == nil {
			continue
		}
		if got.LastResort {
			k.lastResort.Add(1)
		} else {
			k.oneTime.Add(1)
		}
		if got.Left < keysLow && !slices.Contains(devices[i+1:], devices[i]) {
			low = append(low, devices[i])
		}
	}
	k.notifyLow(ctx, low)
	return &wire.ServerMessage{KeyPackages: out}, nil
}

// notifyLow has the homes of devices send them the KeyStatus hint.
func (k *Keys) notifyLow(ctx context.Context, devices []chat.DeviceKey) {
	peers := chat.PeersOf(k.service)
	if peers == nil || len(devices) == 0 {
		k.hintLow(devices)
		return
	}
	var homes shard.Set
	for _, d := range devices {
		homes.Add(chat.DirectoryOf(k.service).Home(d.User))
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	// A device that misses the hint checks its key packages when it next connects.
	_ = lowCall.Each(ctx, peers, homes, func(shard.Range) []chat.DeviceKey { return devices }, nil)
}

// hintLow notifies those of the devices whose home is this shard.
func (k *Keys) hintLow(devices []chat.DeviceKey) {
	for _, d := range devices {
		sessions := slices.DeleteFunc(k.sockets.Sessions(d.User, nil), func(session wire.SessionID) bool {
			device, _ := k.sockets.Device(session)
			return device != d.Device
		})
		if len(sessions) > 0 && chat.DirectoryOf(k.service).IsHome(d.User) {
			k.sockets.Hint(sessions, k.status(d.User, d.Device))
		}
	}
}

// finishRevocations completes the revocations that no request waits for: those of evicted
// devices, and those that a crash, a failover or an error interrupted.
func (k *Keys) finishRevocations(pool *work.Pool, logger *slog.Logger) (pause time.Duration) {
	ctx := pool.Context()
	left, err := chat.KeysOf(k.service).FinishRevocations(ctx)
	if k.revocations.Store(int64(left)); err == nil {
		return work.Idle
	}
	if !work.Transient(err) && ctx.Err() == nil {
		logger.Error("cannot mark the encrypted conversations of a revoked device; retrying", "err", err)
		pool.Sleep(9 * revocationsEvery)
	}
	return revocationsEvery
}
