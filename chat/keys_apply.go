package chat

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// The commands of the key directory, from rules version 4 on. All go to the user's partition.
const (
	kindPublishKeys   uint8 = 43 // adds key packages of a device
	kindClaimKey      uint8 = 44 // hands out one key package
	kindEraseKeys     uint8 = 45 // erases the key packages of a user who is being erased
	kindEndRevocation uint8 = 46 // records that the conversations of a revoked key are marked
)

// publicationHeaderSize is what stays of an erased publish command: the key log and the user.
const publicationHeaderSize = 16 + 16

// publication is the body of a publish command. The proposer has checked the packages.
type publication struct {
	DeviceKey
	serial      uint64
	incarnation parley.Incarnation

	oneTimeExpires    int64 // when the first of them can no longer be claimed
	lastResortExpires int64 // 0 if there is no such package; otherwise it is the last one
	packages          []storedPackage
}

type storedPackage struct {
	fingerprint [fingerprintSize]byte // of its init key
	data        []byte
}

func (p *publication) oneTime() []storedPackage {
	if p.lastResortExpires != 0 {
		return p.packages[:len(p.packages)-1]
	}
	return p.packages
}

func appendDeviceKey(b []byte, k *DeviceKey) []byte {
	return append(appendDevice(b, k.User, k.Device), k.Key[:]...)
}

func (d *decoder) deviceKey() DeviceKey {
	return DeviceKey{d.user(), d.device(), [32]byte(d.take(32))}
}

func (p *publication) body() []byte {
	id := keyLogOf(p.User)
	b := appendU64(appendU64(appendDeviceKey(id[:], &p.DeviceKey), p.serial), uint64(p.incarnation))
	b = append(appendU64(appendU64(b, uint64(p.oneTimeExpires)), uint64(p.lastResortExpires)), byte(len(p.packages)))
	for _, x := range p.packages {
		b = append(appendU16(append(b, x.fingerprint[:]...), uint16(len(x.data))), x.data...)
	}
	return b
}

// publication reads a publish command. The packages alias its body.
func (d *decoder) publication() (p publication, ok bool) {
	id := d.conversation()
	p = publication{DeviceKey: d.deviceKey(), serial: d.u64(), incarnation: parley.Incarnation(d.u64()), oneTimeExpires: int64(d.u64()), lastResortExpires: int64(d.u64())}
	for n := d.u8(); n > 0 && !d.bad; n-- {
		x := storedPackage{[fingerprintSize]byte(d.take(fingerprintSize)), d.take(int(d.u16()))}
		d.bad = d.bad || len(x.data) == 0 || len(x.data) > keyPackageMax
		p.packages = append(p.packages, x)
	}
	return p, d.whole() && id == keyLogOf(p.User) && !p.Device.IsZero() && len(p.packages) > 0 && len(p.oneTime()) <= publishMax
}

// applyKeys decides the commands of the key directory.
func applyKeys(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	if !enabled(tx, rules4) {
		return refuse(parley.Unsupported)
	}
	switch c.Kind {
	case kindPublishKeys:
		return applyPublishKeys(tx, c, d)
	case kindClaimKey:
		return applyClaimKey(tx, c, d)
	case kindEraseKeys:
		return applyEraseKeys(tx, c, d)
	case kindEndRevocation:
		return applyEndRevocation(tx, d)
	}
	return refuse(parley.Unsupported)
}

func applyPublishKeys(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	p, ok := d.publication()
	if !ok || !known(tx, c, p.User) {
		return refuse(parley.BadRequest)
	}
	if r := p.admit(tx); r.Code != parley.OK || r.Repeat {
		return r
	}
	seq := p.store(tx)
	slot := tx.Find(keyRingKey(p.User))
	if slot == nil {
		slot = tx.Insert(keyRingKey(p.User), &keyRing{})
	}
	ring := tx.Change(slot).(*keyRing)
	k := findRingDevice(slot, p.Device)
	if k == nil {
		ring.devices = append(ring.devices, ringDevice{id: p.Device, key: p.Key})
		k = &ring.devices[len(ring.devices)-1]
	} else if k.key != p.Key {
		queueRevocation(tx, parley.Identity{Tenant: c.Tenant, User: p.User}, k.key)
		*k = ringDevice{id: p.Device, key: p.Key}
	}
	k.serial = p.serial
	k.prune(tx.Time(), p.incarnation)
	n := uint8(len(p.oneTime()))
	if n > 0 {
		k.oneTime = append(k.oneTime, packageRun{seq, 0, n, p.oneTimeExpires})
	}
	if p.lastResortExpires != 0 {
		k.lastResort = packageRun{seq, n, n + 1, p.lastResortExpires}
	}
	return engine.Result{}
}

// admit returns a zero result if the publication is to be stored.
func (p *publication) admit(tx *engine.Tx) engine.Result {
	a := &account{}
	if slot := tx.Find(accountKey(p.User)); slot != nil {
		a = slot.Row().(*account)
	}
	ring := tx.Find(keyRingKey(p.User))
	k := findRingDevice(ring, p.Device)
	if k == nil {
		k = &ringDevice{}
	}
	switch {
	case retired(tx, p.User) || a.barred(p.Device, [16]byte{}, tx.Time()):
		return refuse(parley.Revoked)
	case a.find(p.Device) < 0:
		return refuse(parley.NotAllowed)
	case p.serial <= k.serial:
		return engine.Result{Repeat: true}
	case p.lastResortExpires == 0 && (k.key != p.Key || !k.usable(tx.Time())):
		return refuse(parley.BadRequest)
	case p.replays(tx.Conversation(keyLogOf(p.User))):
		return refuse(parley.AlreadyExists)
	case k.key == p.Key:
		if k.left(tx.Time(), p.incarnation)+len(p.oneTime()) > oneTimeMax {
			return refuse(parley.TooLarge)
		}
	case slices.ContainsFunc(ringDevices(ring), func(o ringDevice) bool { return o.key == p.Key }):
		return refuse(parley.AlreadyExists)
	case len(pendingOf(tx.Find(revocationsKey), p.User)) >= revocationsMax:
		return refuse(parley.Overloaded)
	}
	return engine.Result{}
}

// replays reports whether the key log, which may be nil, remembers one of the one-time packages.
func (p *publication) replays(log *engine.Conversation) bool {
	if log == nil {
		return false
	}
	fresh := make(map[[fingerprintSize]byte]bool, len(p.packages))
	for _, x := range p.oneTime() {
		fresh[x.fingerprint] = true
	}
	for old := range slices.Chunk(log.Row()[1:], fingerprintSize) {
		if fresh[[fingerprintSize]byte(old)] {
			return true
		}
	}
	return false
}

// store makes the command the next message of the user's key log.
func (p *publication) store(tx *engine.Tx) parley.Seq {
	id := keyLogOf(p.User)
	log := tx.Conversation(id)
	if log == nil {
		log = tx.Create(id, []byte{rowKeyLog})
	}
	fingerprints := slices.Clone(log.Row()[1:])
	for _, x := range p.packages {
		fingerprints = append(fingerprints, x.fingerprint[:]...)
	}
	fingerprints = fingerprints[max(len(fingerprints)-fingerprintsMax*fingerprintSize, 0):]
	copy(tx.Resize(log, 1+len(fingerprints))[1:], fingerprints)
	return tx.Link(log, 0)
}

// applyClaimKey returns the package's message in Seq (0 if there is none), its index there in
// Expected, and the number of one-time packages left in Version. The last-resort package is
// returned with Repeat.
func applyClaimKey(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	want, incarnation := d.deviceKey(), parley.Incarnation(d.u64())
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	slot, now := tx.Find(keyRingKey(want.User)), tx.Time()
	k := findRingDevice(slot, want.Device)
	if k == nil || k.key != want.Key || !k.usable(now) || !known(tx, c, want.User) {
		return engine.Result{Repeat: true}
	}
	left := k.left(now, incarnation)
	if left == 0 {
		return engine.Result{Repeat: true, Seq: k.lastResort.seq, Expected: parley.Number(k.lastResort.next)}
	}
	tx.Change(slot)
	k.prune(now, incarnation)
	run := k.oneTime[0]
	if !mutant.On(mutant.PackageNotConsumed) {
		k.oneTime[0].next++
	}
	k.prune(now, incarnation)
	return engine.Result{Seq: run.seq, Expected: parley.Number(run.next), Version: parley.Version(left - 1)}
}

func applyEraseKeys(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, u := d.conversation(), d.user()
	if !d.whole() || id != keyLogOf(u) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(keyRingKey(u))
	if slot == nil || !known(tx, c, u) {
		return engine.Result{Repeat: true}
	}
	for _, k := range ringDevices(slot) {
		queueRevocation(tx, parley.Identity{Tenant: c.Tenant, User: u}, k.key)
	}
	tx.Remove(slot)
	log := tx.Conversation(id)
	tx.Resize(log, 1)
	tx.Erase(log, parley.SeqRange{From: 1, To: log.Last()})
	return engine.Result{}
}

// dropDeviceKeys removes the keys of the devices that are no longer in a user's account.
// Before rules version 4 there is no key ring, so it changes nothing.
func dropDeviceKeys(tx *engine.Tx, who parley.Identity, a *account) {
	slot := tx.Find(keyRingKey(who.User))
	for i, k := range slices.Backward(ringDevices(slot)) {
		if a.find(k.id) < 0 {
			queueRevocation(tx, who, k.key)
			ring := tx.Change(slot).(*keyRing)
			ring.devices = slices.Delete(ring.devices, i, i+1)
		}
	}
}

func queueRevocation(tx *engine.Tx, who parley.Identity, key [32]byte) {
	slot := tx.Find(revocationsKey)
	if slot == nil {
		slot = tx.Insert(revocationsKey, &revocations{})
	}
	r := tx.Change(slot).(*revocations)
	r.last++
	r.pending = append(r.pending, revocation{r.last, who, key})
}

func applyEndRevocation(tx *engine.Tx, d *decoder) engine.Result {
	number := d.u64()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(revocationsKey)
	i := slices.IndexFunc(pendingIn(slot), func(x revocation) bool { return x.number == number })
	if i < 0 {
		return engine.Result{Repeat: true}
	}
	r := tx.Change(slot).(*revocations)
	r.pending = slices.Delete(r.pending, i, i+1)
	return engine.Result{}
}
