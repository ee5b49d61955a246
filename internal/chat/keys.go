package chat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/internal/shard"
)

// KeyDirectory stores the MLS key packages of devices, and hands them out to the members of
// their user's encrypted conversations.
type KeyDirectory struct{ s *Service }

// KeysOf returns the key directory of a service.
func KeysOf(s *Service) KeyDirectory { return KeyDirectory{s} }

// ClaimMax is the most devices in one call of Claim.
const ClaimMax = 100

// A package must be valid when it is published, and end within packageLifetime. The margins
// allow for a client's estimate of the server's clock.
const (
	packageLifetime = 90 * 24 * time.Hour
	notBeforeMargin = 5 * time.Minute
	notAfterMargin  = time.Hour
)

// KeyStatus describes what the directory holds for a device.
type KeyStatus struct {
	SignatureKey []byte // nil if the device has published nothing
	Serial       uint64
	OneTime      int       // usable one-time packages
	Expires      time.Time // of the last-resort package
	Now          time.Time
}

// KeyUpload is the key packages that a device publishes, each an MLSMessage.
type KeyUpload struct {
	Serial     uint64 // the upload changes nothing unless this is above KeyStatus.Serial
	OneTime    [][]byte
	LastResort []byte // empty keeps the previous one
}

// ClaimedKey is the result of a claim for one device.
type ClaimedKey struct {
	Package    []byte // nil if the device has none with the signature key
	LastResort bool
	Left       int // one-time packages that the device still has
}

// Status returns what the directory holds for a device. It reads only memory.
func (x KeyDirectory) Status(u parley.UserID, device parley.DeviceID) KeyStatus {
	st := KeyStatus{Now: x.s.steadyNow()}
	x.s.engine.View(x.s.place(u), func(v *engine.View) {
		if k := rules.FindRingDevice(v.Find(rules.KeyRingKey(u)), device); k != nil {
			st.SignatureKey, st.Serial, st.Expires = bytes.Clone(k.Key[:]), k.Serial, rules.TimeOf(k.LastResort.Expires)
			st.OneTime = k.Left(rules.Micros(st.Now), x.s.engine.Incarnation())
		}
	})
	return st
}

// HasKeys reports whether some device of a user of this shard has keys. It reads only memory.
func (x KeyDirectory) HasKeys(u parley.UserID) bool {
	return len(x.s.deviceKeys(nil, u, rules.Micros(x.s.steadyNow()))) > 0
}

// Publish checks and stores a device's key packages, all or none. If they replace its
// signature key, Publish returns after the user's encrypted conversations are marked.
func (x KeyDirectory) Publish(ctx context.Context, by parley.Identity, device parley.DeviceID, up KeyUpload) error {
	if err := x.s.atHome(by.User); err != nil {
		return err
	}
	if len(up.OneTime)+len(up.LastResort) == 0 {
		return nil
	}
	if up.Serial > x.Status(by.User, device).Serial {
		p, err := x.check(by.User, device, up)
		if err == nil {
			err = x.s.sparePackages(by.User, device)
		}
		if err != nil {
			return err
		}
		if err := x.s.appendAccount(ctx, by, rules.KindPublishKeys, p.Body()); err != nil {
			return err
		}
	}
	return x.finishRevocationsOf(ctx, by.User)
}

// check validates an upload and returns its command.
func (x KeyDirectory) check(u parley.UserID, device parley.DeviceID, up KeyUpload) (*rules.Publication, error) {
	if len(up.OneTime) > rules.PublishMax {
		return nil, fmt.Errorf("%w: %d one-time key packages in one request, the limit is %d", parley.TooLarge, len(up.OneTime), rules.PublishMax)
	}
	subject, _ := x.s.Subject(u)
	owner, now := mlswire.UserHash(subject), x.s.steadyNow()
	p := &rules.Publication{DeviceKey: DeviceKey{User: u, Device: device}, Serial: up.Serial, Incarnation: x.s.engine.Incarnation()}
	all := slices.Clip(up.OneTime)
	if len(up.LastResort) > 0 {
		all = append(all, up.LastResort)
	}
	for i, data := range all {
		name := "last_resort"
		if i < len(up.OneTime) {
			name = fmt.Sprintf("one_time[%d]", i)
		}
		if len(data) > rules.KeyPackageMax {
			return nil, fmt.Errorf("%w: %s has %d bytes, the limit is %d", parley.TooLarge, name, len(data), rules.KeyPackageMax)
		}
		k, err := mlswire.ParseKeyPackage(data)
		if err == nil {
			err = checkPackage(&k, owner, device, now)
		}
		if err == nil {
			err = p.Add(&k, data, i == len(up.OneTime))
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", parley.BadRequest, name, err)
		}
	}
	return p, nil
}

// checkPackage checks a package's credential and lifetime.
func checkPackage(k *mlswire.KeyPackage, owner [16]byte, device parley.DeviceID, now time.Time) error {
	unix := func(d time.Duration) uint64 { return uint64(now.Add(d).Unix()) }
	switch {
	case k.User != owner:
		return errors.New("the credential names another user")
	case k.Device != device:
		return errors.New("the credential names another device than this session's")
	case k.NotBefore > unix(notBeforeMargin):
		return fmt.Errorf("the lifetime starts at %d, but the server's clock is at %d", k.NotBefore, unix(0))
	case k.NotAfter <= unix(0):
		return fmt.Errorf("the lifetime ended at %d; the server's clock is at %d", k.NotAfter, unix(0))
	case k.NotAfter > unix(packageLifetime+notAfterMargin):
		return fmt.Errorf("the lifetime ends at %d, more than 90 days after the server's clock at %d", k.NotAfter, unix(0))
	}
	return nil
}

// Claim takes one key package of each device, for a member of an encrypted conversation. The
// result for a user who is no member is empty, as it is for a device without keys. A user
// who is blocked gets the same results as before. After an error, packages may be used up.
func (x KeyDirectory) Claim(ctx context.Context, by parley.Identity, c parley.ConversationID, devices []DeviceKey) ([]ClaimedKey, error) {
	if len(devices) > ClaimMax {
		return nil, fmt.Errorf("%w: %d devices in one claim, the limit is %d", parley.TooLarge, len(devices), ClaimMax)
	}
	members, err := x.membersAmong(ctx, by, c, devices)
	if err != nil {
		return nil, err
	}
	claimed := make([]ClaimedKey, len(devices))
	if len(members) == 0 {
		return claimed, nil
	}
	ask := func(indexes []int) claimRequest {
		q := claimRequest{Tenant: by.Tenant}
		for _, i := range indexes {
			q.Devices = append(q.Devices, devices[i])
		}
		return q
	}
	if x.s.shards != nil {
		home := func(i int) parley.PartitionID { return x.s.place(devices[i].User) }
		err = shard.Scatter(ctx, x.s.peers, callClaim, members, home, ask, func(asked []int, keys []ClaimedKey) {
			for n, k := range keys {
				claimed[members[asked[n]]] = k
			}
		})
	} else {
		var keys []ClaimedKey
		keys, err = x.take(ctx, ask(members))
		for n, k := range keys {
			claimed[members[n]] = k
		}
	}
	if err != nil {
		return nil, err
	}
	return claimed, nil
}

// take hands out a key package of each device. Their users' home is this shard.
func (x KeyDirectory) take(ctx context.Context, q claimRequest) ([]ClaimedKey, error) {
	cmds, claimed := make([]engine.Command, len(q.Devices)), make([]ClaimedKey, len(q.Devices))
	for i := range q.Devices {
		if err := x.s.sparePackages(q.Devices[i].User, q.Devices[i].Device); err != nil {
			return nil, err
		}
		body := rules.AppendU64(rules.AppendDeviceKey(nil, &q.Devices[i]), uint64(x.s.engine.Incarnation()))
		cmds[i] = engine.Command{
			Partition: x.s.place(q.Devices[i].User),
			Kind:      rules.KindClaimKey,
			Version:   rules.CommandVersion,
			Tenant:    q.Tenant,
			Body:      body,
		}
	}
	results, err := x.s.engine.AppendWait(ctx, cmds...)
	if err != nil {
		return nil, err
	}
	for i := range claimed {
		claimed[i], err = x.read(ctx, q.Devices[i].User, &results[i])
		if err != nil {
			return nil, err
		}
	}
	return claimed, nil
}

// membersAmong authorizes a claim, and returns the indexes of the devices of members.
func (x KeyDirectory) membersAmong(
	ctx context.Context, by parley.Identity, c parley.ConversationID, devices []DeviceKey,
) (members []int, err error) {
	users := make([]parley.UserID, len(devices))
	for i := range devices {
		users[i] = devices[i].User
	}
	belongs, err := Groups{x.s}.Members(ctx, by, c, users)
	for i := range belongs {
		if belongs[i] {
			members = append(members, i)
		}
	}
	return members, err
}

// read fetches the package that a claim command has handed out.
func (x KeyDirectory) read(ctx context.Context, u parley.UserID, r *engine.Result) (ClaimedKey, error) {
	if r.Code != parley.OK || r.Seq == 0 {
		return ClaimedKey{}, refusal(r)
	}
	for m, err := range x.s.engine.Read(ctx, x.s.place(u), rules.KeyLogOf(u), parley.SeqRange{From: r.Seq, To: r.Seq}) {
		if err != nil || m.Erased {
			return ClaimedKey{}, err
		}
		d := rules.Decoder{Rest: m.Body}
		if p, ok := d.Publication(); ok && int(r.Expected) < len(p.Packages) {
			return ClaimedKey{Package: bytes.Clone(p.Packages[r.Expected].Data), LastResort: r.Repeat, Left: int(r.Version)}, nil
		}
	}
	return ClaimedKey{}, fmt.Errorf("%w: message %d in the key log of user %v has no package %d", engine.ErrCorrupt, r.Seq, u, r.Expected)
}

// erase removes a user's keys, and has their packages and device lists erased from the disk.
func (x KeyDirectory) erase(ctx context.Context, who parley.Identity) error {
	if err := x.eraseLists(ctx, who); err != nil {
		return err
	}
	published := false
	x.s.engine.View(x.s.place(who.User), func(v *engine.View) { published = v.Find(rules.KeyRingKey(who.User)) != nil })
	if published {
		if err := x.s.appendAccount(ctx, who, rules.KindEraseKeys, rules.AppendActor(nil, rules.KeyLogOf(who.User), who.User)); err != nil {
			return err
		}
	}
	return x.finishRevocationsOf(ctx, who.User)
}

// deviceKeys appends the devices of a user that have keys at a time, in microseconds. It reads
// only memory, and locks the user's partition.
func (s *Service) deviceKeys(dst []DeviceKey, u parley.UserID, now int64) []DeviceKey {
	s.engine.View(s.place(u), func(v *engine.View) {
		devices := rules.RingDevices(v.Find(rules.KeyRingKey(u)))
		for i := range devices {
			if k := &devices[i]; k.Usable(now) {
				dst = append(dst, DeviceKey{User: u, Device: k.ID, Key: k.Key})
			}
		}
	})
	return dst
}
