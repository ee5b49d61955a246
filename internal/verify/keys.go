package verify

import (
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// This file checks the key directory of docs/internals/format/keys.md. The model does not follow
// devices, so it decodes these commands without deciding them. The rows are compared with the
// accounts and with the stored key logs.

const isKeyLog = 'k'

// publishKeys is the command that adds key packages. It is stored in its user's key log.
type publishKeys struct {
	Account
	log    parley.ConversationID
	user   parley.UserID
	erased bool // only the fields above are left

	device                            [16]byte
	key                               [32]byte
	serial, incarnation               uint64
	oneTimeExpires, lastResortExpires uint64
	oneTime                           int
}

// keyDirectory is what the catalogue and the segments hold of it.
type keyDirectory struct {
	rings map[parley.UserID][]ringDevice
	logs  map[parley.ConversationID][]*publishKeys
	lists map[parley.ConversationID]*setDeviceList // the newest
}

type ringDevice struct {
	id                  [16]byte
	key                 [32]byte
	serial, incarnation uint64
	lastResort          packageRun
	oneTime             []packageRun
}

type packageRun struct {
	seq, expires uint64
	next, end    int
}

func newKeyDirectory() keyDirectory {
	return keyDirectory{
		make(map[parley.UserID][]ringDevice), make(map[parley.ConversationID][]*publishKeys), make(map[parley.ConversationID]*setDeviceList),
	}
}

func keyLogID(u parley.UserID) parley.ConversationID {
	return companionID(isKeyLog, parley.ConversationID{}, u)
}

// keysBody decodes the commands of kinds 43 to 46.
func (f *fields) keysBody(kind uint8) any {
	switch kind {
	case 43:
		return f.publishKeys()
	case 44:
		f.next(16 + 16 + 32 + 8)
	case 45:
		f.next(16 + 16)
	case 46:
		f.num(8)
	}
	return &Account{}
}

func (f *fields) publishKeys() *publishKeys {
	p := &publishKeys{
		log: f.conv(), user: f.user(), device: f.code(), key: [32]byte(f.next(32)), serial: f.num(8), incarnation: f.num(8),
		oneTimeExpires: f.num(8), lastResortExpires: f.num(8), oneTime: int(f.num(1)),
	}
	f.short = f.short || p.oneTime == 0
	for range p.oneTime {
		f.num(8) // the fingerprint
		size := len(f.longText())
		f.short = f.short || size < 1 || size > 1024
	}
	if p.lastResortExpires != 0 {
		p.oneTime--
	}
	f.short = f.short || p.oneTime > 100 || p.log != keyLogID(p.user)
	return p
}

// erasedKeys decodes what is left of an erased publish command.
func (f *fields) erasedKeys() any {
	p := &publishKeys{log: f.conv(), user: f.user(), erased: true}
	if f.short || len(f.b) > 0 {
		return nil
	}
	return p
}

// foldKeys keeps a message of a key log.
func (f *folder) foldKeys(n int, m *segment.Placed, p *publishKeys) {
	x := f.companion(m.Conversation, m.Partition)
	x.judged, x.edits = true, append(x.edits, edit{})
	f.keys.logs[m.Conversation] = append(f.keys.logs[m.Conversation], p)
	if m.Conversation != keyLogID(p.user) || m.Partition != partitionOf(f.report.Partitions, 0, p.user) {
		f.report.flaw("%v/%d: %s stores key packages of user %v outside their key log", m.Conversation, m.Seq, f.name(n), p.user)
	}
	if int(m.Seq) != len(x.edits) || m.Ordinal != 0 {
		f.report.flaw("%v: key packages with sequence %d in %s should have sequence %d and ordinal 0 (their ordinal is %d)",
			m.Conversation, m.Seq, f.name(n), len(x.edits), m.Ordinal)
	}
}

// readKeysRow reads a key ring (table 10) or a partition's pending revocations (table 11).
func (f *folder) readKeysRow(p parley.PartitionID, table uint8, id [16]byte, b []byte) error {
	if version := f.report.Model.recorded; version < rules4 {
		return fmt.Errorf("belongs to the key directory, but the store has rules version %d", version)
	}
	r := &fields{b: b}
	v := r.num(1)
	if table == 11 {
		if id != [16]byte{} {
			return errors.New("revocations row has a non-zero ID")
		}
		return errors.Join(f.readRevocations(p, r), r.end(b, v))
	}
	if want := partitionOf(f.report.Partitions, 0, id); want != p {
		return fmt.Errorf("is in partition %d, expected %d", p, want)
	}
	var ring []ringDevice
	for range r.num(1) {
		d := ringDevice{id: r.code(), key: [32]byte(r.next(32)), serial: r.num(8), incarnation: r.num(8), lastResort: r.packageRun()}
		for range r.num(1) {
			d.oneTime = append(d.oneTime, r.packageRun())
		}
		if slices.ContainsFunc(ring, func(o ringDevice) bool { return o.id == d.id || o.key == d.key }) && !r.short {
			return fmt.Errorf("device %x or its signature key is listed twice", d.id)
		}
		ring = append(ring, d)
	}
	if err := r.end(b, v); err != nil {
		return err
	}
	f.keys.rings[id] = ring
	return nil
}

func (f *fields) packageRun() packageRun {
	return packageRun{seq: f.num(8), next: int(f.num(1)), end: int(f.num(1)), expires: f.num(8)}
}

func (f *folder) readRevocations(p parley.PartitionID, r *fields) error {
	last, before := r.num(8), uint64(0)
	for len(r.b) > 0 {
		number, _, u := r.num(8), r.num(4), r.user()
		r.next(32)
		if number <= before || number > last || partitionOf(f.report.Partitions, 0, u) != p {
			return fmt.Errorf("revocation %d of user %v is out of order or in the wrong partition", number, u)
		}
		before = number
	}
	return nil
}

// checkKeys compares the key rings with the accounts and the key logs.
func (f *folder) checkKeys() {
	for id := range f.keys.logs {
		if row := f.companions[id].row; len(row)%8 != 1 || len(row) > 1+8*2048 || row[0] != isKeyLog {
			f.report.flaw("%v: invalid key log row (%d bytes)", id, len(row))
		}
	}
	for u, ring := range f.keys.rings {
		a, ok := f.accounts[u]
		if !ok {
			f.report.flaw("user %v has a key ring but no account", u)
			continue
		}
		for i := range ring {
			if d := &ring[i]; !a.devices[d.id] {
				f.report.flaw("user %v has keys for device %x, which is not in the account", u, d.id)
			} else if err := d.check(f.keys.logs[keyLogID(u)]); err != nil {
				f.report.flaw("device %x of user %v: %v", d.id, u, err)
			}
		}
	}
}

// check verifies that a device's packages are in the key log, and that it published them.
func (d *ringDevice) check(log []*publishKeys) error {
	published := func(run packageRun) *publishKeys {
		if run.seq == 0 || run.seq > uint64(len(log)) || run.next >= run.end {
			return nil
		}
		if p := log[run.seq-1]; !p.erased && p.device == d.id && p.key == d.key && p.serial <= d.serial {
			return p
		}
		return nil
	}
	if p := published(d.lastResort); p == nil ||
		d.lastResort != (packageRun{d.lastResort.seq, p.lastResortExpires, p.oneTime, p.oneTime + 1}) {
		return fmt.Errorf("message %d of the key log does not hold its last-resort package", d.lastResort.seq)
	}
	total, before := 0, uint64(0)
	for _, run := range d.oneTime {
		if p := published(run); p == nil || run.seq <= before || run.end != p.oneTime ||
			run.expires != p.oneTimeExpires || d.incarnation != p.incarnation {
			return fmt.Errorf("message %d of the key log does not hold its one-time packages %d to %d", run.seq, run.next, run.end-1)
		}
		total, before = total+run.end-run.next, run.seq
	}
	if total > 200 {
		return fmt.Errorf("has %d one-time packages, the limit is 200", total)
	}
	return nil
}
