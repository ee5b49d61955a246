package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The bounds of an account.
const (
	DevicesMax      = 16  // beside the nameless one; the one seen longest ago makes room
	revokedMax      = 32  // see makeRoomForRevocation
	revokedValidMax = 255 // the row counts them in one byte
	EpochsMax       = 64  // of which the last beat is kept
	NameMax         = 100 // characters
	PictureMax      = 512
	DeviceNameMax   = 64
	PlatformNameMax = 32
	BlockedMax      = 1000
)

// Account is the row of what a user shows of himself, and of his devices. It is
// made when one of them is there, so a user of before has none.
//
//	version (1) privacy (1) name (text) picture: length (2) and bytes
//	[metadata: length (2) and bytes, if privacy has hasMetadataBit]
//	[name issued (8), if privacy has nameIssuedBit]
//	devices: count (1), each
//	  device (16) name (text) platform (text) created (8) at (8) epoch (8)
//	  token (16) token expires (8)
//	revoked: count (1), each
//	  device (16) token (16) token expires (8)
//	gone (8) blocked: users
//	push addresses, to the end; see appendPushes
//
// privacy has its top bit set where he hides what he has read. Times are microseconds since 1970. Devices stand in the order in which they
// came first, revoked ones in that in which they were.
type Account struct {
	Privacy parley.Privacy
	// HideReads says that in direct conversations nobody sees what he has read.
	HideReads bool

	Service  bool // the backend has marked the user as a service account
	Name     string
	Picture  string
	Metadata string // the backend's JSON object, or empty
	Devices  []AccountDevice
	Revoked  []Revoked
	Gone     int64           // when a device that is forgotten was there last, 0 if none is
	Blocked  []parley.UserID // in ascending order

	NameIssued int64 // when the newest token that gave the user a name was issued, or 0

	pictureException bool // see PictureRemoved
}

// PictureRemoved reports whether the account had a picture, and has none now. Rules before Version6 did
// not record that, so it is assumed of an account with a name, and the row marks only the exceptions.
func (a *Account) PictureRemoved() bool {
	return a.Picture == "" && (a.Name != "") != a.pictureException
}

// hideReadsBit is set in the byte of the privacy.
const hideReadsBit = 0x80

// hasMetadataBit is set in the same byte of a row, from Version5 on.
const hasMetadataBit = 0x40

// serviceBit is set in the same byte of a row and of a profile command, from Version6 on.
const serviceBit = 0x20

// pictureExceptionBit is set in the same byte of a row, from Version6 on.
const pictureExceptionBit = 0x10

// nameIssuedBit is set in the same byte of a row, from Version7 on.
const nameIssuedBit = 0x08

func privacyBits(p parley.Privacy, hideReads bool) byte {
	if hideReads {
		return byte(p) | hideReadsBit
	}
	return byte(p)
}

// AccountDevice is one that has connected. The nameless one, of which the id is zero,
// stands for all that name none.
type AccountDevice struct {
	ID       parley.DeviceID
	Name     string
	Platform string
	Created  int64
	At       int64  // seen last; while it is online, connected
	Epoch    uint64 // the server process at which it is online; 0: it is not
	Token    [16]byte
	Expires  int64 // of the token
	Push     *DevicePush
}

// Revoked is a device that was shut out, with the token that it used.
type Revoked struct {
	ID      parley.DeviceID
	Token   [16]byte
	Expires int64
}

func accountKey(u parley.UserID) engine.Key { return engine.Key{Table: TableAccount, A: u} }

// AppendTo implements engine.Row.
func (a *Account) AppendTo(b []byte) []byte {
	flags := flagIf(hasMetadataBit, a.Metadata != "") | flagIf(serviceBit, a.Service) | flagIf(pictureExceptionBit, a.pictureException)
	b = append(b, rowVersion, privacyBits(a.Privacy, a.HideReads)|flags|flagIf(nameIssuedBit, a.NameIssued != 0))
	b = AppendText(b, a.Name)
	b = AppendU16(b, uint16(len(a.Picture)))
	b = append(b, a.Picture...)
	if a.Metadata != "" {
		b = AppendLongText(b, a.Metadata)
	}
	if a.NameIssued != 0 {
		b = AppendU64(b, uint64(a.NameIssued))
	}
	b = append(b, byte(len(a.Devices)))
	for i := range a.Devices {
		d := &a.Devices[i]
		b = AppendText(AppendText(append(b, d.ID[:]...), d.Name), d.Platform)
		b = AppendU64(b, uint64(d.Created))
		b = AppendU64(b, uint64(d.At))
		b = AppendU64(b, d.Epoch)
		b = AppendU64(append(b, d.Token[:]...), uint64(d.Expires))
	}
	b = append(b, byte(len(a.Revoked)))
	for i := range a.Revoked {
		r := &a.Revoked[i]
		b = append(append(b, r.ID[:]...), r.Token[:]...)
		b = AppendU64(b, uint64(r.Expires))
	}
	return a.appendPushes(appendUsers(AppendU64(b, uint64(a.Gone)), a.Blocked))
}

func decodeAccount(b []byte) (*Account, error) {
	d := Decoder{Rest: b}
	v, privacy := d.U8(), d.U8()
	a := &Account{
		Privacy: parley.Privacy(privacy &^ (hideReadsBit | hasMetadataBit | serviceBit | pictureExceptionBit | nameIssuedBit)),
		Name:    d.Text(), Picture: d.LongText(), HideReads: privacy&hideReadsBit != 0, Service: privacy&serviceBit != 0,
		pictureException: privacy&pictureExceptionBit != 0,
	}
	if privacy&hasMetadataBit != 0 {
		a.Metadata = d.LongText()
		d.Bad = d.Bad || a.Metadata == ""
	}
	if privacy&nameIssuedBit != 0 {
		a.NameIssued = int64(d.U64())
		d.Bad = d.Bad || a.NameIssued <= 0
	}
	for range d.U8() {
		a.Devices = append(a.Devices, AccountDevice{
			ID: d.device(), Name: d.Text(), Platform: d.Text(), Created: int64(d.U64()), At: int64(d.U64()),
			Epoch: d.U64(), Token: d.digest(), Expires: int64(d.U64()),
		})
	}
	for range d.U8() {
		a.Revoked = append(a.Revoked, Revoked{d.device(), d.digest(), int64(d.U64())})
	}
	a.Gone, a.Blocked = int64(d.U64()), d.Users()
	d.pushes(a)
	if v != rowVersion || !d.Whole() || a.Privacy > parley.Nobody || !slices.IsSortedFunc(a.Blocked, CompareUsers) {
		return nil, fmt.Errorf("%w: invalid account row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return a, nil
}

// find is the place of a device, -1 if it is not known.
func (a *Account) find(id parley.DeviceID) int {
	return slices.IndexFunc(a.Devices, func(d AccountDevice) bool { return d.ID == id })
}

// Barred reports whether a device, or whoever comes with its token, was shut
// out. The nameless device is never shut out by its id, for it is no one.
func (a *Account) Barred(id parley.DeviceID, token [16]byte, now int64) bool {
	for i := range a.Revoked {
		r := &a.Revoked[i]
		byDevice := r.ID == id && !id.IsZero()
		byToken := r.Token == token && token != [16]byte{} && now < r.Expires
		if byDevice || byToken {
			return true
		}
	}
	return false
}

// makeRoom forgets the named device that was seen longest ago, where one more
// would be too many. One that is online in this epoch is seen now, however long
// ago it came. Only the devices with the lowest evictionRank are considered.
func (a *Account) makeRoom(tx *engine.Tx, u parley.UserID, epoch uint64) {
	oldest, lowest, named := -1, 0, 0
	for i := range a.Devices {
		d := &a.Devices[i]
		if d.ID.IsZero() {
			continue
		}
		named++
		if rank := evictionRank(tx, u, d); oldest < 0 || rank < lowest || (rank == lowest && d.before(&a.Devices[oldest], epoch)) {
			oldest, lowest = i, rank
		}
	}
	if named >= DevicesMax {
		a.forget(oldest)
	}
}

// before reports whether a device was there last before another.
func (d *AccountDevice) before(o *AccountDevice, epoch uint64) bool {
	if here, there := d.Epoch == epoch, o.Epoch == epoch; here != there {
		return there
	}
	return d.At < o.At
}

// forget takes a device away, but not that its user was there.
func (a *Account) forget(i int) AccountDevice {
	d := a.Devices[i]
	a.Gone = max(a.Gone, d.At)
	a.Devices = slices.Delete(a.Devices, i, i+1)
	return d
}

// changeAccount finds a user's account to change it, or makes one.
func changeAccount(tx *engine.Tx, u parley.UserID) *Account {
	if slot := tx.Find(accountKey(u)); slot != nil {
		return tx.Change(slot).(*Account)
	}
	a := &Account{}
	tx.Insert(accountKey(u), a)
	return a
}

// AccountOf is a user's account as a reader sees it, nil where there is none.
func AccountOf(v *engine.View, u parley.UserID) *Account {
	if slot := v.Find(accountKey(u)); slot != nil {
		return slot.Row().(*Account)
	}
	return nil
}

// known reports whether a user stands in the partition of a command.
func known(tx *engine.Tx, c *engine.Command, u parley.UserID) bool {
	slot := tx.Find(UserKey(u))
	return slot != nil && slot.Row().(*User).Tenant == c.Tenant
}

// connect notes that a device has come.
func (m *Machine) connect(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, id, name, platform := d.User(), d.device(), d.Text(), d.Text()
	token, expires, epoch := d.digest(), int64(d.U64()), d.U64()
	if !d.Whole() || epoch == 0 || len(name) > DeviceNameMax || len(platform) > PlatformNameMax || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	if slot := tx.Find(accountKey(u)); retired(tx, u) || (slot != nil && slot.Row().(*Account).Barred(id, token, tx.Time())) {
		return refuse(parley.Revoked)
	}
	a := changeAccount(tx, u)
	i := a.find(id)
	if i < 0 {
		if !id.IsZero() {
			a.makeRoom(tx, u, epoch)
			dropDeviceKeys(tx, parley.Identity{Tenant: c.Tenant, User: u}, a)
		}
		i = len(a.Devices)
		a.Devices = append(a.Devices, AccountDevice{ID: id, Created: tx.Time()})
	}
	k := &a.Devices[i]
	k.Created = cmp.Or(k.Created, tx.Time()) // it may have been withdrawn
	k.Name, k.Platform, k.At, k.Epoch, k.Token, k.Expires = name, platform, tx.Time(), epoch, token, expires
	return engine.Result{}
}

// seen notes when a device that has gone was there last. What is older than its
// newest connection is no news. Of one that was forgotten or shut out meanwhile,
// and of one that came while nothing could be written, it says when the user was.
func (m *Machine) seen(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, id, at := d.User(), d.device(), int64(d.U64())
	if !d.Whole() || at < 0 {
		return refuse(parley.BadRequest)
	}
	at = min(at, tx.Time()) // nobody was seen later than now
	slot := tx.Find(accountKey(u))
	if slot == nil || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	a := slot.Row().(*Account)
	i := a.find(id)
	switch {
	case i < 0 && at > a.Gone:
		tx.Change(slot).(*Account).Gone = at
	case i < 0 || at < a.Devices[i].At:
		return engine.Result{Repeat: true}
	default:
		d := &tx.Change(slot).(*Account).Devices[i]
		d.At, d.Epoch = at, 0
	}
	return engine.Result{}
}

// revoke shuts a device out, with the token that it used.
func (m *Machine) revoke(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, id := d.User(), d.device()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(accountKey(u))
	if slot == nil || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	a := slot.Row().(*Account)
	i := a.find(id)
	if i < 0 {
		if a.Barred(id, [16]byte{}, tx.Time()) {
			return engine.Result{Repeat: true}
		}
		return refuse(parley.BadRequest)
	}
	a = tx.Change(slot).(*Account)
	gone := a.forget(i)
	dropDeviceKeys(tx, parley.Identity{Tenant: c.Tenant, User: u}, a)
	a.makeRoomForRevocation(tx)
	a.Revoked = append(a.Revoked, Revoked{gone.ID, gone.Token, gone.Expires})
	return engine.Result{}
}

// makeRoomForRevocation drops one revocation that will not be among the newest revokedMax. From Version8 it keeps
// those whose token is still valid, up to revokedValidMax, because that token would be accepted again.
func (a *Account) makeRoomForRevocation(tx *engine.Tx) {
	if len(a.Revoked) < revokedMax {
		return
	}
	oldest := 0
	if enabled(tx, Version8) {
		older := a.Revoked[:len(a.Revoked)+1-revokedMax]
		expired := slices.IndexFunc(older, func(r Revoked) bool { return r.Expires <= tx.Time() })
		if expired < 0 && len(a.Revoked) < revokedValidMax {
			return
		}
		oldest = max(expired, 0)
	}
	a.Revoked = slices.Delete(a.Revoked, oldest, oldest+1)
}

// What a profile's command changes.
const (
	ChangeName uint8 = 1 << iota
	ChangePicture
	ChangePrivacy
	ChangeHideReads
	ChangeMetadata   // Version5
	ChangeService    // Version6
	ChangeNameIssued // Version7
)

// profile changes what a user shows of himself.
func (m *Machine) profile(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, what, bits, name, picture := d.User(), d.U8(), d.U8(), d.Text(), d.LongText()
	privacy := parley.Privacy(bits &^ hideReadsBit)
	metadata, changes := "", ChangeName|ChangePicture|ChangePrivacy|ChangeHideReads
	if what&ChangeMetadata != 0 && enabled(tx, Version5) {
		metadata, changes = d.LongText(), changes|ChangeMetadata
	}
	if what&ChangeService != 0 && enabled(tx, Version6) {
		privacy, changes = privacy&^serviceBit, changes|ChangeService
	}
	var issued int64
	if what&ChangeNameIssued != 0 && enabled(tx, Version7) {
		issued, changes = int64(d.U64()), changes|ChangeNameIssued
		d.Bad = d.Bad || issued <= 0
	}
	if !d.Whole() || len(metadata) > parley.MetadataMax || len(name) > textLimit(tx, NameMax) ||
		len(picture) > PictureMax || privacy > parley.Nobody ||
		what&^changes != 0 || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	if retired(tx, u) && name+picture+metadata != "" {
		return refuse(parley.Revoked)
	}
	a := changeAccount(tx, u)
	if issued != 0 && issued < a.NameIssued {
		return engine.Result{Repeat: true}
	}
	a.NameIssued = max(a.NameIssued, issued)
	newName := what&ChangeName != 0 && a.Name != name
	newPicture := what&ChangePicture != 0 && a.Picture != picture
	newMetadata := what&ChangeMetadata != 0 && a.Metadata != metadata
	newService := what&ChangeService != 0 && a.Service != (bits&serviceBit != 0)
	if newName || newPicture || newMetadata || newService {
		emitUser(tx, UserUpdated, c.Tenant, u)
	}
	hadPicture := a.Picture != "" || a.PictureRemoved()
	if newName {
		a.Name = name
		m.renamed.of(c.Partition).Add(1)
	}
	if what&ChangePicture != 0 {
		a.Picture = picture
	}
	a.pictureException = a.Picture == "" && (a.Name != "") != hadPicture && enabled(tx, Version6)
	if what&ChangeMetadata != 0 {
		a.Metadata = metadata
	}
	if what&ChangeService != 0 {
		a.Service = bits&serviceBit != 0
		m.renamed.of(c.Partition).Add(1)
	}
	if what&ChangePrivacy != 0 {
		a.Privacy = privacy
	}
	if what&ChangeHideReads != 0 {
		if bits&hideReadsBit != 0 {
			m.hiders.Add(u)
		}
		a.HideReads = bits&hideReadsBit != 0
	}
	return engine.Result{}
}

// CompareUsers orders user IDs by their bytes.
func CompareUsers(a, b parley.UserID) int { return bytes.Compare(a[:], b[:]) }

// Beats is the row of the last signs of life of server processes, of which there
// is one in a store. What a process had online when it was killed was there at
// its last.
//
//	version (1) epochs: count (1), each epoch (8) at (8)
//
// Epochs rise: each is the time at which its process began.
type Beats struct{ Epochs []Beat }

// Beat is the last heartbeat of one server process.
type Beat struct {
	Epoch uint64
	At    int64
}

// BeatsKey is the key of the Beats row.
var BeatsKey = engine.Key{Table: tableBeats}

// AppendTo implements engine.Row.
func (r *Beats) AppendTo(b []byte) []byte {
	b = append(b, rowVersion, byte(len(r.Epochs)))
	for _, e := range r.Epochs {
		b = AppendU64(AppendU64(b, e.Epoch), uint64(e.At))
	}
	return b
}

// DecodeBeats reads a Beats row.
func DecodeBeats(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &Beats{}
	for range d.U8() {
		r.Epochs = append(r.Epochs, Beat{d.U64(), int64(d.U64())})
	}
	rise := slices.IsSortedFunc(r.Epochs, func(a, b Beat) int { return cmp.Compare(a.Epoch, b.Epoch) })
	if v != rowVersion || !d.Whole() || len(r.Epochs) == 0 || !rise {
		return nil, fmt.Errorf("%w: invalid heartbeat row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// beat notes a sign of life of a server process.
func (m *Machine) beat(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	epoch, at := d.U64(), int64(d.U64())
	if !d.Whole() || epoch == 0 || at < 0 || !tx.Owns(parley.DefaultTenant, BeatsKey.A) {
		return refuse(parley.BadRequest)
	}
	at = min(at, tx.Time())
	slot := tx.Find(BeatsKey)
	if slot == nil {
		tx.Insert(BeatsKey, &Beats{Epochs: []Beat{{epoch, at}}})
		return engine.Result{}
	}
	r := slot.Row().(*Beats)
	switch last := r.Epochs[len(r.Epochs)-1]; {
	case last.Epoch > epoch, last.Epoch == epoch && last.At >= at:
		return engine.Result{Repeat: true}
	case last.Epoch == epoch:
		r = tx.Change(slot).(*Beats)
		r.Epochs[len(r.Epochs)-1].At = at
		return engine.Result{}
	}
	r = tx.Change(slot).(*Beats)
	if len(r.Epochs) == EpochsMax {
		r.Epochs = slices.Delete(r.Epochs, 0, 1)
	}
	r.Epochs = append(r.Epochs, Beat{epoch, at})
	return engine.Result{}
}

// Of is the last sign of life of a process, 0 where it is not known.
func (r *Beats) Of(epoch uint64) int64 {
	i, ok := slices.BinarySearchFunc(r.Epochs, epoch, func(e Beat, epoch uint64) int { return cmp.Compare(e.Epoch, epoch) })
	if !ok {
		return 0
	}
	return r.Epochs[i].At
}

// shun notes whom a user has blocked, or that he has no longer: for what is no matter of
// their conversation, whose row says so too.
func (m *Machine) shun(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, other, on := d.User(), d.User(), d.U8()
	if !d.Whole() || on > 1 || other == u || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(accountKey(u))
	if slot == nil && on == 0 {
		return engine.Result{Repeat: true}
	}
	var blocked []parley.UserID
	if slot != nil {
		blocked = slot.Row().(*Account).Blocked
	}
	i, is := slices.BinarySearchFunc(blocked, other, CompareUsers)
	switch {
	case is == (on == 1):
		return engine.Result{Repeat: true}
	case is:
		a := changeAccount(tx, u)
		a.Blocked = slices.Delete(a.Blocked, i, i+1)
	case len(blocked) == BlockedMax:
		return refuse(parley.TooLarge)
	default:
		a := changeAccount(tx, u)
		a.Blocked = slices.Insert(a.Blocked, i, other)
	}
	return engine.Result{}
}

// IsBlocked reports whether the other one of a direct conversation takes nothing of his.
func (m Member) IsBlocked() bool {
	if m.Row.Kind() != parley.Direct {
		return false
	}
	for i := range m.Row.Members() {
		if o := m.Row.Place(i); o.At != m.At && o.Flag(FlagBlocks) {
			return true
		}
	}
	return false
}

// nameChanges counts the changes of display names, by partition modulo its length.
type nameChanges [256]atomic.Uint64

func (n *nameChanges) of(p parley.PartitionID) *atomic.Uint64 { return &n[int(p)%len(n)] }

// NameChanges returns a counter that rises whenever a display name in the partition changes.
func NameChanges(m *Machine, p parley.PartitionID) uint64 { return m.renamed.of(p).Load() }
