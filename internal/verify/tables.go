package verify

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parleychat/parley"
)

// partitionOf mixes tenant and id as docs/internals/format/record.md says.
func partitionOf(partitions int, t parley.TenantID, id [16]byte) parley.PartitionID {
	h := uint64(t)
	for half := range 2 {
		word := binary.LittleEndian.Uint64(id[8*half:])
		if half == 0 {
			h += word
		} else {
			h ^= word
		}
		for _, factor := range []uint64{0xff51afd7ed558ccd, 0xc4ceb9fe1a85ec53} {
			h = (h ^ h>>33) * factor
		}
		h ^= h >> 33
	}
	return parley.PartitionID(h % uint64(partitions))
}

// subjectHash is what the row of a subject is found by.
func subjectHash(t parley.TenantID, subject string) [16]byte {
	sum := sha256.Sum256(append(binary.LittleEndian.AppendUint32(nil, uint32(t)), subject...))
	return [16]byte(sum[:16])
}

func (f *folder) readRows() error {
	if err := f.readRules(); err != nil {
		return err
	}
	return f.each('r', func(k, v []byte) {
		if len(k) != 35 {
			f.report.flaw("invalid row key (%d bytes)", len(k))
			return
		}
		p := parley.PartitionID(binary.BigEndian.Uint16(k))
		if int(p) >= f.report.Partitions {
			f.report.flaw("row belongs to partition %d, but there are %d partitions", p, f.report.Partitions)
			return
		}
		if !f.owns(p) {
			f.report.flaw("catalogue: row of partition %d, which belongs to another shard", p)
			return
		}
		if err := f.readRow(p, k[2], [16]byte(k[3:19]), v); err != nil {
			f.report.flaw("row %x of table %d: %v", k[3:19], k[2], err)
		}
	})
}

func (f *folder) readRow(p parley.PartitionID, table uint8, id [16]byte, v []byte) error {
	want := partitionOf(f.report.Partitions, 0, id)
	switch table {
	case 2:
		s, err := decodeSettingsRow(v)
		if err != nil {
			return err
		}
		want = p
		f.report.Model.settings[p] = s
	case 3:
		s, err := decodeSubjectRow(v)
		if err != nil {
			return err
		}
		s.partition = p
		f.subjects[id] = s
	case 4:
		u, err := decodeUserRow(v)
		if err != nil {
			return err
		}
		u.partition = p
		f.users[id] = u
		if u.retired {
			f.report.Model.Retired[id] = true
		}
		if u.suspended {
			f.report.Model.Suspended[id], f.report.Model.suspendedUntil[id] = true, u.until
		}
	case 5:
		a, err := decodeAccountRow(v)
		if err != nil {
			return err
		}
		if version := f.report.Model.recorded; a.pushes > 0 && version < rules3 {
			return fmt.Errorf("has a push address under rules version %d", version)
		}
		if version := f.report.Model.recorded; a.metadata && version < rules5 {
			return fmt.Errorf("has metadata under rules version %d", version)
		}
		if version := f.report.Model.recorded; a.service && version < rules6 {
			return fmt.Errorf("is a service account under rules version %d", version)
		}
		if version := f.report.Model.recorded; a.dated && version < rules7 {
			return fmt.Errorf("has the time of its name's token under rules version %d", version)
		}
		if version := f.report.Model.recorded; a.revoked > 32 && version < rules8 {
			return fmt.Errorf("has %d revoked devices under rules version %d", a.revoked, version)
		}
		if version := f.report.Model.recorded; a.topics && version < rules9 {
			return fmt.Errorf("has a push address with a topic under rules version %d", version)
		}
		a.partition = p
		f.accounts[id] = a
	case 6:
		if err := decodeBeatsRow(v); err != nil {
			return err
		}
		if id != [16]byte{} {
			return errors.New("heartbeat row has a non-zero ID")
		}
	case 7:
		return f.readRulesRow(p, id, v)
	case 8, 9:
		return f.readOutboxRow(p, table, id, v)
	case 10, 11:
		return f.readKeysRow(p, table, id, v)
	case 21:
		return f.readOpenReplies(p, id, v)
	case 20:
		return f.readRewindRow(p, id, v)
	case 23:
		return f.readPurgesRow(p, id, v)
	default:
		return errors.New("unknown table")
	}
	if want != p {
		return fmt.Errorf("is in partition %d, expected %d", p, want)
	}
	return nil
}

func (f *folder) readLists() error {
	return f.each('u', func(k, v []byte) {
		if len(k) != 32 || len(v) != 5 && len(v) != 7 {
			f.report.flaw("invalid list entry (%d-byte key, %d-byte value)", len(k), len(v))
			return
		}
		entry := listKey{parley.UserID(k[:16]), parley.ConversationID(k[16:])}
		if len(v) == 7 {
			p := parley.PartitionID(binary.LittleEndian.Uint16(v[5:]))
			if f.skips(p, "a list entry") {
				return
			}
			f.listPlaces[entry] = p
		}
		f.lists[entry] = v[4]
	})
}

// readSummaries reads what waited for users once. It decides nothing, and is to be whole.
func (f *folder) readSummaries() error {
	return f.each('w', func(k, v []byte) {
		if len(k) != 16 || !isSummary(v) {
			f.report.flaw("invalid unread summary (%d-byte value, %d-byte key)", len(v), len(k))
		}
	})
}

func isSummary(v []byte) bool {
	if len(v) < 17 || (v[0] != 1 && v[0] != 2) {
		return false
	}
	hasReplies := v[0] == 2
	var last []byte
	for v = v[17:]; len(v) > 0; {
		if len(v) < 19 || bytes.Compare(last, v[:16]) >= 0 {
			return false
		}
		_, n := binary.Uvarint(v[16:])
		size := 16 + n + 2
		if n <= 0 || len(v) < size {
			return false
		}
		flags := v[size-1]
		if flags&2 != 0 { // muted
			size += 8
		}
		if flags&4 != 0 { // unread threads
			size++
		}
		if flags&4 != 0 && hasReplies {
			_, n = binary.Uvarint(v[min(size, len(v)):])
			size += max(n, 1)
		}
		if len(v) < size {
			return false
		}
		last, v = v[:16], v[size:]
	}
	return true
}

// readHand holds the hand of the scrubber to its form, without which no server opens
// the folder.
func (f *folder) readHand() error {
	return f.each('h', func(k, v []byte) {
		if len(k) > 0 || len(v) < 24 || len(v)%8 != 0 {
			f.report.flaw("catalogue: invalid scrubber position (%d-byte key, %d-byte value)", len(k), len(v))
		}
	})
}

// readErasures holds the lines of messages whose bodies are to go to their form.
func (f *folder) readErasures() error {
	if v, err := f.get('l'); err != nil {
		return err
	} else if v != nil && len(v) != 8 && len(v) != 12 {
		f.report.flaw("catalogue: invalid log erasure timestamp (%d bytes)", len(v))
	}
	err := f.each('i', func(k, v []byte) {
		if len(k) != 18 || len(v) != 16 {
			f.report.flaw("invalid row erasure entry (%d-byte key, %d-byte value)", len(k), len(v))
		}
	})
	if err != nil {
		return err
	}
	var last []byte // of the conversation before
	until := uint64(0)
	return f.each('e', func(k, v []byte) {
		if len(k) != 26 || len(v) != 16 {
			f.report.flaw("invalid erasure entry (%d-byte key, %d-byte value)", len(k), len(v))
			return
		}
		if f.skips(parley.PartitionID(binary.BigEndian.Uint16(k)), "an erasure entry") {
			return
		}
		if !bytes.Equal(last, k[:18]) {
			last, until = bytes.Clone(k[:18]), 0
		}
		from, to := binary.BigEndian.Uint64(k[18:]), binary.LittleEndian.Uint64(v)
		if from <= until || to < from {
			f.report.flaw("invalid erasure range %d to %d for %x; the previous range ends at %d", from, to, k[2:18], until)
		}
		until = to
		id := parley.ConversationID(k[2:18])
		f.erasing[id] = append(f.erasing[id], parley.SeqRange{From: parley.Seq(from), To: parley.Seq(to)})
		f.report.Erasing += to - from + 1
	})
}

// readObjects holds the lines of objects that are to leave the archive to those that are needed
// there.
func (f *folder) readObjects() error {
	needed := make(map[string]bool)
	for i := range f.segments {
		if l := &f.segments[i]; l.away != 0 {
			needed[l.object()] = true
		}
	}
	return f.each('x', func(k, v []byte) {
		if len(v) != 8 {
			f.report.flaw("catalogue: invalid entry for archive object %q (%d bytes)", k, len(v))
		}
		if needed[string(k)] {
			f.report.flaw("catalogue: archive object %s is scheduled for deletion, but a segment still uses it", k)
		}
	})
}

// readUnknown names keys of the catalogue that the format does not know.
func (f *folder) readUnknown() error {
	known := []byte("cdefghiklmnoprsuvwx")
	for i := range len(known) + 1 {
		var o pebble.IterOptions
		if i > 0 {
			o.LowerBound = []byte{known[i-1] + 1}
		}
		if i < len(known) {
			o.UpperBound = known[i : i+1]
		}
		if bytes.Equal(o.LowerBound, o.UpperBound) {
			continue
		}
		it, err := f.db.NewIter(&o)
		if err != nil {
			return err
		}
		for ok := it.First(); ok; ok = it.Next() {
			f.report.flaw("catalogue: unknown key %.40x", it.Key())
		}
		if err := errors.Join(it.Error(), it.Close()); err != nil {
			return err
		}
	}
	return nil
}
