package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The key directory keeps key packages on disk and only an index in memory. Each publish
// command is a message in the user's key log, and the user's key ring says which packages of
// which message are left. docs/internals/format/keys.md specifies the rows and commands.

const (
	tableKeyRing     uint8 = 10
	tableRevocations uint8 = 11

	// rowKeyLog starts the row of a key log. The fingerprints of its newest packages follow.
	rowKeyLog = 'k'
)

// Limits of the key directory. They are part of the rules.
const (
	KeyPackageMax   = 1024 // bytes
	PublishMax      = 100  // one-time packages in one command
	OneTimeMax      = 200  // one-time packages of one device
	fingerprintsMax = 2048 // in one key log's row
	RevocationsMax  = 32   // pending for one user, above which new signature keys are rejected

	fingerprintSize = 8
)

// DeviceKey names a device and its Ed25519 signature key.
type DeviceKey struct {
	User   parley.UserID
	Device parley.DeviceID
	Key    [32]byte
}

// keyRing is the row of a user's devices that have published keys.
type keyRing struct{ devices []RingDevice }

// RingDevice is the signature key and the remaining key packages of one device.
type RingDevice struct {
	ID          parley.DeviceID
	Key         [32]byte
	Serial      uint64
	incarnation parley.Incarnation // in which oneTime was published
	LastResort  PackageRun         // of one package
	oneTime     []PackageRun       // oldest first
}

// PackageRun is the packages from next up to but excluding end in one message of a key log.
type PackageRun struct {
	seq       parley.Seq
	next, end uint8
	Expires   int64
}

// KeyRingKey returns the key of a user's key ring row.
func KeyRingKey(u parley.UserID) engine.Key { return engine.Key{Table: tableKeyRing, A: u} }

// KeyLogOf names a user's key log. It is stored in the user's partition.
func KeyLogOf(u parley.UserID) parley.ConversationID {
	return CompanionID(rowKeyLog, parley.ConversationID{}, u)
}

func checkKeyLog(row []byte) error {
	if n := len(row) - 1; n%fingerprintSize != 0 || n > fingerprintsMax*fingerprintSize {
		return fmt.Errorf("%w: invalid key log row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// AppendTo implements engine.Row.
func (r *keyRing) AppendTo(b []byte) []byte {
	b = append(b, rowVersion, byte(len(r.devices)))
	for i := range r.devices {
		k := &r.devices[i]
		b = append(append(b, k.ID[:]...), k.Key[:]...)
		b = AppendU64(AppendU64(b, k.Serial), uint64(k.incarnation))
		b = append(k.LastResort.appendTo(b), byte(len(k.oneTime)))
		for _, run := range k.oneTime {
			b = run.appendTo(b)
		}
	}
	return b
}

func (p PackageRun) appendTo(b []byte) []byte {
	return AppendU64(append(AppendU64(b, uint64(p.seq)), p.next, p.end), uint64(p.Expires))
}

func (d *Decoder) packageRun() PackageRun {
	p := PackageRun{seq: parley.Seq(d.U64()), next: d.U8(), end: d.U8(), Expires: int64(d.U64())}
	d.Bad = d.Bad || p.seq == 0 || p.next >= p.end
	return p
}

func decodeKeyRing(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &keyRing{}
	for range d.U8() {
		k := RingDevice{
			ID:          d.device(),
			Key:         [32]byte(d.take(32)),
			Serial:      d.U64(),
			incarnation: parley.Incarnation(d.U64()),
			LastResort:  d.packageRun(),
		}
		for range d.U8() {
			k.oneTime = append(k.oneTime, d.packageRun())
		}
		r.devices = append(r.devices, k)
	}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid key ring row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// RingDevices returns the devices of the key ring in a slot, which may be nil.
func RingDevices(slot *engine.Slot) []RingDevice {
	if slot == nil {
		return nil
	}
	return slot.Row().(*keyRing).devices
}

// FindRingDevice returns nil if the device has published nothing.
func FindRingDevice(slot *engine.Slot, id parley.DeviceID) *RingDevice {
	devices := RingDevices(slot)
	for i := range devices {
		if devices[i].ID == id {
			return &devices[i]
		}
	}
	return nil
}

// Usable reports whether the device has keys, which end with its last-resort package.
func (k *RingDevice) Usable(now int64) bool { return now < k.LastResort.Expires }

// Left counts the one-time packages that can be claimed. Those of another incarnation are
// void, because the log that recorded their claims may be lost.
func (k *RingDevice) Left(now int64, incarnation parley.Incarnation) (n int) {
	if !k.Usable(now) || k.incarnation != incarnation {
		return 0
	}
	for _, run := range k.oneTime {
		if now < run.Expires {
			n += int(run.end - run.next)
		}
	}
	return n
}

// prune forgets the one-time packages that left does not count.
func (k *RingDevice) prune(now int64, incarnation parley.Incarnation) {
	if k.Left(now, incarnation) == 0 {
		k.oneTime, k.incarnation = nil, incarnation
	}
	k.oneTime = slices.DeleteFunc(k.oneTime, func(run PackageRun) bool { return now >= run.Expires || run.next == run.end })
}

// revocations is a partition's queue of signature keys that have left the directory, and for
// which the conversations of their user are not all marked yet.
type revocations struct {
	last    uint64 // the number of the newest revocation
	pending []Revocation
}

// Revocation is a removed signature key whose conversations are not all marked yet.
type Revocation struct {
	Number uint64
	Who    parley.Identity
	Key    [32]byte
}

// RevocationsKey is the key of a partition's queue of revocations.
var RevocationsKey = engine.Key{Table: tableRevocations}

// AppendTo implements engine.Row.
func (r *revocations) AppendTo(b []byte) []byte {
	b = AppendU64(append(b, rowVersion), r.last)
	for _, x := range r.pending {
		b = AppendU32(AppendU64(b, x.Number), uint32(x.Who.Tenant))
		b = append(append(b, x.Who.User[:]...), x.Key[:]...)
	}
	return b
}

func decodeRevocations(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &revocations{last: d.U64()}
	for len(d.Rest) > 0 && !d.Bad {
		r.pending = append(r.pending, Revocation{
			d.U64(),
			parley.Identity{Tenant: parley.TenantID(d.U32()), User: d.User()},
			[32]byte(d.take(32)),
		})
	}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid revocations row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// PendingIn returns the revocations in a slot, which may be nil.
func PendingIn(slot *engine.Slot) []Revocation {
	if slot == nil {
		return nil
	}
	return slot.Row().(*revocations).pending
}

// PendingOf returns a copy of one user's revocations in a slot.
func PendingOf(slot *engine.Slot, u parley.UserID) (list []Revocation) {
	for _, x := range PendingIn(slot) {
		if x.Who.User == u {
			list = append(list, x)
		}
	}
	return list
}
