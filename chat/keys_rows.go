package chat

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The key directory keeps key packages on disk and only an index in memory. Each publish
// command is a message in the user's key log, and the user's key ring says which packages of
// which message are left. docs/format/keys.md specifies the rows and commands.

const (
	tableKeyRing     uint8 = 10
	tableRevocations uint8 = 11

	// rowKeyLog starts the row of a key log. The fingerprints of its newest packages follow.
	rowKeyLog = 'k'
)

// Limits of the key directory. They are part of the rules.
const (
	keyPackageMax   = 1024 // bytes
	publishMax      = 100  // one-time packages in one command
	oneTimeMax      = 200  // one-time packages of one device
	fingerprintsMax = 2048 // in one key log's row
	revocationsMax  = 32   // pending for one user, above which new signature keys are rejected

	fingerprintSize = 8
)

// DeviceKey names a device and its Ed25519 signature key.
type DeviceKey struct {
	User   parley.UserID
	Device parley.DeviceID
	Key    [32]byte
}

// keyRing is the row of a user's devices that have published keys.
type keyRing struct{ devices []ringDevice }

type ringDevice struct {
	id          parley.DeviceID
	key         [32]byte
	serial      uint64
	incarnation parley.Incarnation // in which oneTime was published
	lastResort  packageRun         // of one package
	oneTime     []packageRun       // oldest first
}

// packageRun is the packages from next up to but excluding end in one message of a key log.
type packageRun struct {
	seq       parley.Seq
	next, end uint8
	expires   int64
}

func keyRingKey(u parley.UserID) engine.Key { return engine.Key{Table: tableKeyRing, A: u} }

// keyLogOf names a user's key log. It is stored in the user's partition.
func keyLogOf(u parley.UserID) parley.ConversationID {
	return companion(rowKeyLog, parley.ConversationID{}, u)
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
		b = append(append(b, k.id[:]...), k.key[:]...)
		b = appendU64(appendU64(b, k.serial), uint64(k.incarnation))
		b = append(k.lastResort.appendTo(b), byte(len(k.oneTime)))
		for _, run := range k.oneTime {
			b = run.appendTo(b)
		}
	}
	return b
}

func (p packageRun) appendTo(b []byte) []byte {
	return appendU64(append(appendU64(b, uint64(p.seq)), p.next, p.end), uint64(p.expires))
}

func (d *decoder) packageRun() packageRun {
	p := packageRun{seq: parley.Seq(d.u64()), next: d.u8(), end: d.u8(), expires: int64(d.u64())}
	d.bad = d.bad || p.seq == 0 || p.next >= p.end
	return p
}

func decodeKeyRing(b []byte) (engine.Row, error) {
	d := decoder{b: b}
	v, r := d.u8(), &keyRing{}
	for range d.u8() {
		k := ringDevice{id: d.device(), key: [32]byte(d.take(32)), serial: d.u64(), incarnation: parley.Incarnation(d.u64()), lastResort: d.packageRun()}
		for range d.u8() {
			k.oneTime = append(k.oneTime, d.packageRun())
		}
		r.devices = append(r.devices, k)
	}
	if v != rowVersion || !d.whole() {
		return nil, fmt.Errorf("%w: invalid key ring row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// ringDevices returns the devices of the key ring in a slot, which may be nil.
func ringDevices(slot *engine.Slot) []ringDevice {
	if slot == nil {
		return nil
	}
	return slot.Row().(*keyRing).devices
}

// findRingDevice returns nil if the device has published nothing.
func findRingDevice(slot *engine.Slot, id parley.DeviceID) *ringDevice {
	devices := ringDevices(slot)
	for i := range devices {
		if devices[i].id == id {
			return &devices[i]
		}
	}
	return nil
}

// usable reports whether the device has keys, which end with its last-resort package.
func (k *ringDevice) usable(now int64) bool { return now < k.lastResort.expires }

// left counts the one-time packages that can be claimed. Those of another incarnation are
// void, because the log that recorded their claims may be lost.
func (k *ringDevice) left(now int64, incarnation parley.Incarnation) (n int) {
	if !k.usable(now) || k.incarnation != incarnation {
		return 0
	}
	for _, run := range k.oneTime {
		if now < run.expires {
			n += int(run.end - run.next)
		}
	}
	return n
}

// prune forgets the one-time packages that left does not count.
func (k *ringDevice) prune(now int64, incarnation parley.Incarnation) {
	if k.left(now, incarnation) == 0 {
		k.oneTime, k.incarnation = nil, incarnation
	}
	k.oneTime = slices.DeleteFunc(k.oneTime, func(run packageRun) bool { return now >= run.expires || run.next == run.end })
}

// deviceKeys appends the devices of a user that have keys at a time, in microseconds. It reads
// only memory, and locks the user's partition.
func (s *Service) deviceKeys(dst []DeviceKey, u parley.UserID, now int64) []DeviceKey {
	s.engine.View(s.place(u), func(v *engine.View) {
		devices := ringDevices(v.Find(keyRingKey(u)))
		for i := range devices {
			if k := &devices[i]; k.usable(now) {
				dst = append(dst, DeviceKey{u, k.id, k.key})
			}
		}
	})
	return dst
}

// revocations is a partition's queue of signature keys that have left the directory, and for
// which the conversations of their user are not all marked yet.
type revocations struct {
	last    uint64 // the number of the newest revocation
	pending []revocation
}

type revocation struct {
	number uint64
	who    parley.Identity
	key    [32]byte
}

var revocationsKey = engine.Key{Table: tableRevocations}

// AppendTo implements engine.Row.
func (r *revocations) AppendTo(b []byte) []byte {
	b = appendU64(append(b, rowVersion), r.last)
	for _, x := range r.pending {
		b = appendU32(appendU64(b, x.number), uint32(x.who.Tenant))
		b = append(append(b, x.who.User[:]...), x.key[:]...)
	}
	return b
}

func decodeRevocations(b []byte) (engine.Row, error) {
	d := decoder{b: b}
	v, r := d.u8(), &revocations{last: d.u64()}
	for len(d.b) > 0 && !d.bad {
		r.pending = append(r.pending, revocation{d.u64(), parley.Identity{Tenant: parley.TenantID(d.u32()), User: d.user()}, [32]byte(d.take(32))})
	}
	if v != rowVersion || !d.whole() {
		return nil, fmt.Errorf("%w: invalid revocations row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// pendingIn returns the revocations in a slot, which may be nil.
func pendingIn(slot *engine.Slot) []revocation {
	if slot == nil {
		return nil
	}
	return slot.Row().(*revocations).pending
}

// pendingOf returns a copy of one user's revocations in a slot.
func pendingOf(slot *engine.Slot, u parley.UserID) (list []revocation) {
	for _, x := range pendingIn(slot) {
		if x.who.User == u {
			list = append(list, x)
		}
	}
	return list
}
