package engine

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// Hash is SHA-256 over the whole state: of every partition its index and time
// and, in the order of their keys, the rows with their last sequences, wherever
// they are. Two engines that applied the same commands have the same, whatever
// their options and whenever they flushed. It must not run beside Append, and
// reads all segments.
func (e *Engine) Hash() ([sha256.Size]byte, error) {
	if err := e.hold(); err != nil {
		return [sha256.Size]byte{}, err
	}
	defer e.readers.RUnlock()
	for {
		set := e.segments.acquire()
		sum, err := e.hash(set)
		same := e.segments.current.Load() == set
		e.segments.release(set)
		if err != nil || same {
			return sum, err
		}
		// A flush has named a segment meanwhile, and its rows may have left memory.
	}
}

func (e *Engine) hash(set *segmentSet) ([sha256.Size]byte, error) {
	rows, err := set.allRows()
	if err != nil {
		return [sha256.Size]byte{}, err
	}
	sum := sha256.New()
	var b []byte
	own := e.catalogue.owned()
	for _, p := range e.partitions[own.From:own.To] {
		p.mu.Lock()
		p.overlay(rows)
		b = binary.LittleEndian.AppendUint64(b[:0], p.index)
		b = binary.LittleEndian.AppendUint64(b, uint64(p.time))
		sum.Write(b)
		for _, id := range slices.SortedFunc(maps.Keys(rows[p.id]), func(a, b parley.ConversationID) int { return bytes.Compare(a[:], b[:]) }) {
			sum.Write(id[:])
			sum.Write(rows[p.id][id])
		}
		for _, k := range p.sortedKeys() {
			b = append(b[:0], k.Table)
			b = append(append(b, k.A[:]...), k.B[:]...)
			b = p.slots.find(&k).row.AppendTo(b)
			sum.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(b))))
			sum.Write(b)
		}
		p.mu.Unlock()
	}
	return [sha256.Size]byte(sum.Sum(nil)), nil
}

// hashed is what counts of a row: all of its image but where its messages stand.
func hashed(image []byte) []byte {
	return slices.Concat(image[:8], binary.LittleEndian.AppendUint64(nil, uint64(len(image))), image[imageHeaderSize:])
}

// allRows is the newest image of every row.
func (s *segmentSet) allRows() (map[parley.PartitionID]map[parley.ConversationID][]byte, error) {
	rows := make(map[parley.PartitionID]map[parley.ConversationID][]byte)
	for _, o := range s.all {
		for row, err := range o.reader.AllRows() {
			if err != nil {
				return nil, err
			}
			if len(row.Image) < imageHeaderSize {
				return nil, fmt.Errorf("%w: invalid row (%d bytes)", ErrCorrupt, len(row.Image))
			}
			if rows[row.Partition] == nil {
				rows[row.Partition] = make(map[parley.ConversationID][]byte)
			}
			rows[row.Partition][row.Conversation] = hashed(row.Image)
		}
	}
	return rows, nil
}

// overlay puts what is in memory over what is on the disk.
func (p *partition) overlay(rows map[parley.PartitionID]map[parley.ConversationID][]byte) {
	if rows[p.id] == nil {
		rows[p.id] = make(map[parley.ConversationID][]byte)
	}
	for number := range p.conversations.top {
		if c := p.conversations.at(number); c.state == present {
			rows[p.id][c.id] = hashed(c.image(nil))
		}
	}
}

func (p *partition) sortedKeys() []Key {
	keys := make([]Key, 0, p.slots.count)
	for k, s := range p.slots.all() {
		if s.row != nil {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Table, b.Table), bytes.Compare(a.A[:], b.A[:]), bytes.Compare(a.B[:], b.B[:]))
	})
	return keys
}
