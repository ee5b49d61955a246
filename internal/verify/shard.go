package verify

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
)

// This file checks what the store of one shard has after a split. Its users may belong to other
// shards, and it has the other half's data until that is purged. See docs/internals/format/keyspace.md.

const splitSize = 3*2 + 3*8

// readShard reads the range of partitions and the progress of the purge.
func (f *folder) readShard() error {
	f.to = parley.PartitionID(f.report.Partitions)
	v, err := f.get('n')
	if err != nil {
		return err
	}
	purge, err := f.get('f')
	switch {
	case err != nil:
		return err
	case purge != nil && (v == nil || len(purge) != 9 || purge[8] > 1):
		f.report.flaw("catalogue: invalid purge state (%d bytes)", len(purge))
	case purge != nil:
		f.purging = purge[8] == 0
	}
	if v != nil {
		if f.report.Replica == nil || len(v) < 4+splitSize || (len(v)-4)%splitSize != 0 {
			return fmt.Errorf("invalid partition range (%d bytes)", len(v))
		}
		f.readSplits(v)
	}
	if r := f.report.Replica; r != nil {
		r.From, r.To = f.from, f.to
	}
	return nil
}

// readSplits checks that each split divides a half of the one before, and that the range is a
// half of the last, unless that is pending.
func (f *folder) readSplits(v []byte) {
	n := &fields{b: v}
	partition := func() parley.PartitionID { return parley.PartitionID(n.num(2)) }
	own := [2]parley.PartitionID{partition(), partition()}
	whole := [2]parley.PartitionID{0, f.to}
	lower, upper, parent, at, index := whole, whole, whole, parley.PartitionID(0), uint64(0)
	for len(n.b) > 0 {
		parent, at = [2]parley.PartitionID{partition(), partition()}, partition()
		lsn, next := n.num(8), n.num(8)
		n.num(8) // term
		otherParent := parent != lower && parent != upper
		if otherParent || at <= parent[0] || at >= parent[1] || next <= index || next > f.report.Replica.Index || lsn > uint64(f.report.Cut) {
			f.report.flaw("catalogue: invalid split of the partitions %v at %d, in entry %d and record %d", parent, at, next, lsn)
		}
		lower, upper, index = [2]parley.PartitionID{parent[0], at}, [2]parley.PartitionID{at, parent[1]}, next
	}
	switch {
	case own == parent && index == f.report.Replica.Index:
		f.pendingSplit = at
		f.report.note("the split at partition %d is not finished; the next start finishes it", at)
	case own != lower && own != upper:
		f.report.flaw("catalogue: the partitions %v are not a half of the last split", own)
	}
	f.from, f.to = own[0], own[1]
}

func (f *folder) owns(p parley.PartitionID) bool {
	return (f.from <= p && p < f.to) || int(p) >= f.report.Partitions // which other checks report
}

// skips reports whether an entry of the catalogue is foreign. The purge must not have passed it.
func (f *folder) skips(p parley.PartitionID, what string) bool {
	if !f.owns(p) && !f.purging {
		f.report.flaw("catalogue: %s of partition %d, which belongs to another shard, was not purged", what, p)
	}
	return !f.owns(p)
}

// narrow follows a split: later commands for the upper half are refused.
func (f *folder) narrow(at parley.PartitionID) {
	if f.from < at && at < f.to {
		f.to = at
	}
}

// splitAt returns the partition of a record that is a split command, or 0.
func splitAt(record []byte) parley.PartitionID {
	if len(record) != 17+3 || record[0] != 0 || record[1] != 127 || record[17] != 3 {
		return 0
	}
	return parley.PartitionID(binary.LittleEndian.Uint16(record[18:]))
}

// checkListPlaces checks that list entries name the partition of their conversation.
func (f *folder) checkListPlaces() {
	for entry, p := range f.listPlaces {
		at, ok := f.at[entry.conversation]
		if !ok {
			at, ok = f.at[parley.ConversationID(entry.user)] // a channel's list of followers
		}
		if ok && at.partition != p {
			f.report.flaw("conversation list of %v has %v in partition %d, expected %d", entry.user, entry.conversation, p, at.partition)
		}
	}
}
