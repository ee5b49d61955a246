package rules

import (
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/mls/mlswire"
)

// publicationHeaderSize is what stays of an erased publish command: the key log and the user.
const publicationHeaderSize = 16 + 16

// Publication is the body of a publish command. The proposer has checked the packages.
type Publication struct {
	DeviceKey
	Serial      uint64
	Incarnation parley.Incarnation

	OneTimeExpires    int64 // when the first of them can no longer be claimed
	LastResortExpires int64 // 0 if there is no such package; otherwise it is the last one
	Packages          []StoredPackage
}

// StoredPackage is one key package of a Publication.
type StoredPackage struct {
	Fingerprint [fingerprintSize]byte // of its init key
	Data        []byte
}

func (p *Publication) oneTime() []StoredPackage {
	if p.LastResortExpires != 0 {
		return p.Packages[:len(p.Packages)-1]
	}
	return p.Packages
}

// AppendDeviceKey appends a user, a device and its signature key.
func AppendDeviceKey(b []byte, k *DeviceKey) []byte {
	return append(AppendDevice(b, k.User, k.Device), k.Key[:]...)
}

func (d *Decoder) deviceKey() DeviceKey {
	return DeviceKey{d.User(), d.device(), [32]byte(d.take(32))}
}

// Body returns the body of the publish command.
func (p *Publication) Body() []byte {
	id := KeyLogOf(p.User)
	b := AppendU64(AppendU64(AppendDeviceKey(id[:], &p.DeviceKey), p.Serial), uint64(p.Incarnation))
	b = append(AppendU64(AppendU64(b, uint64(p.OneTimeExpires)), uint64(p.LastResortExpires)), byte(len(p.Packages)))
	for _, x := range p.Packages {
		b = append(AppendU16(append(b, x.Fingerprint[:]...), uint16(len(x.Data))), x.Data...)
	}
	return b
}

// Publication reads a publish command. The packages alias its body.
func (d *Decoder) Publication() (p Publication, ok bool) {
	id := d.Conversation()
	p = Publication{
		DeviceKey:         d.deviceKey(),
		Serial:            d.U64(),
		Incarnation:       parley.Incarnation(d.U64()),
		OneTimeExpires:    int64(d.U64()),
		LastResortExpires: int64(d.U64()),
	}
	for n := d.U8(); n > 0 && !d.Bad; n-- {
		x := StoredPackage{[fingerprintSize]byte(d.take(fingerprintSize)), d.take(int(d.U16()))}
		d.Bad = d.Bad || len(x.Data) == 0 || len(x.Data) > KeyPackageMax
		p.Packages = append(p.Packages, x)
	}
	return p, d.Whole() && id == KeyLogOf(p.User) && !p.Device.IsZero() && len(p.Packages) > 0 && len(p.oneTime()) <= PublishMax
}

func (*Machine) publishKeys(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	p, ok := d.Publication()
	if !ok || !known(tx, c, p.User) {
		return refuse(parley.BadRequest)
	}
	if r := p.admit(tx); r.Code != parley.OK || r.Repeat {
		return r
	}
	seq := p.store(tx)
	slot := tx.Find(KeyRingKey(p.User))
	if slot == nil {
		slot = tx.Insert(KeyRingKey(p.User), &keyRing{})
	}
	ring := tx.Change(slot).(*keyRing)
	k := FindRingDevice(slot, p.Device)
	if k == nil {
		ring.devices = append(ring.devices, RingDevice{ID: p.Device, Key: p.Key})
		k = &ring.devices[len(ring.devices)-1]
	} else if k.Key != p.Key {
		queueRevocation(tx, parley.Identity{Tenant: c.Tenant, User: p.User}, k.Key)
		*k = RingDevice{ID: p.Device, Key: p.Key}
	}
	k.Serial = p.Serial
	k.prune(tx.Time(), p.Incarnation)
	n := uint8(len(p.oneTime()))
	if n > 0 {
		k.oneTime = append(k.oneTime, PackageRun{seq, 0, n, p.OneTimeExpires})
	}
	if p.LastResortExpires != 0 {
		k.LastResort = PackageRun{seq, n, n + 1, p.LastResortExpires}
	}
	return engine.Result{}
}

// admit returns a zero result if the publication is to be stored.
func (p *Publication) admit(tx *engine.Tx) engine.Result {
	a := &Account{}
	if slot := tx.Find(accountKey(p.User)); slot != nil {
		a = slot.Row().(*Account)
	}
	ring := tx.Find(KeyRingKey(p.User))
	k := FindRingDevice(ring, p.Device)
	if k == nil {
		k = &RingDevice{}
	}
	switch {
	case retired(tx, p.User) || a.Barred(p.Device, [16]byte{}, tx.Time()):
		return refuse(parley.Revoked)
	case !a.signedIn(p.Device):
		return refuse(parley.NotAllowed)
	case p.Serial <= k.Serial:
		return engine.Result{Repeat: true}
	case p.LastResortExpires == 0 && (k.Key != p.Key || !k.Usable(tx.Time())):
		return refuse(parley.BadRequest)
	case p.replays(tx.Conversation(KeyLogOf(p.User))):
		return refuse(parley.AlreadyExists)
	case k.Key == p.Key:
		if k.Left(tx.Time(), p.Incarnation)+len(p.oneTime()) > OneTimeMax {
			return refuse(parley.TooLarge)
		}
	case slices.ContainsFunc(RingDevices(ring), func(o RingDevice) bool { return o.Key == p.Key }):
		return refuse(parley.AlreadyExists)
	case len(PendingOf(tx.Find(RevocationsKey), p.User)) >= RevocationsMax:
		return refuse(parley.Overloaded)
	}
	return engine.Result{}
}

// replays reports whether the key log, which may be nil, remembers one of the one-time packages.
func (p *Publication) replays(log *engine.Conversation) bool {
	if log == nil {
		return false
	}
	fresh := make(map[[fingerprintSize]byte]bool, len(p.Packages))
	for _, x := range p.oneTime() {
		fresh[x.Fingerprint] = true
	}
	for old := range slices.Chunk(log.Row()[1:], fingerprintSize) {
		if fresh[[fingerprintSize]byte(old)] {
			return true
		}
	}
	return false
}

// store makes the command the next message of the user's key log.
func (p *Publication) store(tx *engine.Tx) parley.Seq {
	id := KeyLogOf(p.User)
	log := tx.Conversation(id)
	if log == nil {
		log = tx.Create(id, []byte{rowKeyLog})
	}
	fingerprints := slices.Clone(log.Row()[1:])
	for _, x := range p.Packages {
		fingerprints = append(fingerprints, x.Fingerprint[:]...)
	}
	fingerprints = fingerprints[max(len(fingerprints)-fingerprintsMax*fingerprintSize, 0):]
	copy(tx.Resize(log, 1+len(fingerprints))[1:], fingerprints)
	return tx.Link(log, 0)
}

// claimKey returns the package's message in Seq (0 if there is none), its index there in
// Expected, and the number of one-time packages left in Version. The last-resort package is
// returned with Repeat.
func (*Machine) claimKey(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	want, incarnation := d.deviceKey(), parley.Incarnation(d.U64())
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	slot, now := tx.Find(KeyRingKey(want.User)), tx.Time()
	k := FindRingDevice(slot, want.Device)
	if k == nil || k.Key != want.Key || !k.Usable(now) || !known(tx, c, want.User) {
		return engine.Result{Repeat: true}
	}
	left := k.Left(now, incarnation)
	if left == 0 {
		return engine.Result{Repeat: true, Seq: k.LastResort.seq, Expected: parley.Number(k.LastResort.next)}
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

func (*Machine) eraseKeys(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, u := d.Conversation(), d.User()
	if !d.Whole() || id != KeyLogOf(u) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(KeyRingKey(u))
	if slot == nil || !known(tx, c, u) {
		return engine.Result{Repeat: true}
	}
	for _, k := range RingDevices(slot) {
		queueRevocation(tx, parley.Identity{Tenant: c.Tenant, User: u}, k.Key)
	}
	tx.Remove(slot)
	log := tx.Conversation(id)
	tx.Resize(log, 1)
	tx.Erase(log, parley.SeqRange{From: 1, To: log.Last()})
	return engine.Result{}
}

// dropDeviceKeys removes the keys of the devices that are no longer in a user's account.
// Before rules version 4 there is no key ring, so it changes nothing.
func dropDeviceKeys(tx *engine.Tx, who parley.Identity, a *Account) {
	slot := tx.Find(KeyRingKey(who.User))
	for i, k := range slices.Backward(RingDevices(slot)) {
		if !a.signedIn(k.ID) {
			queueRevocation(tx, who, k.Key)
			ring := tx.Change(slot).(*keyRing)
			ring.devices = slices.Delete(ring.devices, i, i+1)
		}
	}
}

func queueRevocation(tx *engine.Tx, who parley.Identity, key [32]byte) {
	slot := tx.Find(RevocationsKey)
	if slot == nil {
		slot = tx.Insert(RevocationsKey, &revocations{})
	}
	r := tx.Change(slot).(*revocations)
	r.last++
	r.pending = append(r.pending, Revocation{r.last, who, key})
}

func (*Machine) endRevocation(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	number := d.U64()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(RevocationsKey)
	i := slices.IndexFunc(PendingIn(slot), func(x Revocation) bool { return x.Number == number })
	if i < 0 {
		return engine.Result{Repeat: true}
	}
	r := tx.Change(slot).(*revocations)
	r.pending = slices.Delete(r.pending, i, i+1)
	return engine.Result{}
}

// claimMargin is how long before its end a one-time package is no longer handed out, because
// it must still be valid when the commit that uses it is stored.
const claimMargin = 15 * time.Minute

// Add appends a checked package to the publication.
func (p *Publication) Add(k *mlswire.KeyPackage, data []byte, lastResort bool) error {
	sum := sha256.Sum256(k.InitKey[:])
	stored := StoredPackage{[fingerprintSize]byte(sum[:]), data}
	switch {
	case len(p.Packages) > 0 && k.SignatureKey != p.Key:
		return errors.New("the signature key differs from that of the first package")
	case slices.ContainsFunc(p.Packages, func(o StoredPackage) bool { return o.Fingerprint == stored.Fingerprint }):
		return errors.New("the init key occurs twice in the request")
	}
	p.Key, p.Packages = k.SignatureKey, append(p.Packages, stored)
	if expires := int64(k.NotAfter) * 1e6; lastResort {
		p.LastResortExpires = expires
	} else if claimable := expires - claimMargin.Microseconds(); len(p.Packages) == 1 || claimable < p.OneTimeExpires {
		p.OneTimeExpires = claimable
	}
	return nil
}
