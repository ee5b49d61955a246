package engine

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wal"
)

// ErrForeign reports the use of a partition that belongs to another shard.
var ErrForeign = fmt.Errorf("%w: the partition belongs to another shard", parley.Unavailable)

// Split is the division of a shard into the partitions below At and the others.
type Split struct {
	Parent      shard.Range
	At          parley.PartitionID
	LSN         wal.LSN // the last one that both halves have
	Index, Term uint64  // of the entry
}

// Owned returns the partitions of an engine. A store that was never split owns all.
func Owned(e *Engine) shard.Range { return e.catalogue.owned() }

// Splits returns the splits that have led to an engine's range, oldest first. The result must not be changed.
func Splits(e *Engine) []Split { return e.catalogue.ownership.Load().splits }

// ownership is the range of a store after its last finished split. It is never modified.
type ownership struct {
	shard.Range
	splits []Split
}

func (c *catalogue) owned() shard.Range { return c.ownership.Load().Range }

func (c *catalogue) wasSplit() bool { return len(c.ownership.Load().splits) > 0 }

// pendingSplit returns the split at which a cut is, if the range is still that of the parent.
func (c *ReplicaCut) pendingSplit() *Split {
	if n := len(c.Splits); n > 0 && c.Splits[n-1].Parent == c.Range {
		return &c.Splits[n-1]
	}
	return nil
}

func (c *ReplicaCut) ownership() *ownership {
	if c.pendingSplit() != nil {
		return &ownership{c.Range, c.Splits[:len(c.Splits)-1]}
	}
	return &ownership{c.Range, c.Splits}
}

// loadOwnership runs before the partitions are made.
func (c *catalogue) loadOwnership(partitions int) error {
	at := &ReplicaCut{}
	if err := c.readRange(at, partitions); err != nil {
		return err
	}
	c.ownership.Store(at.ownership())
	return nil
}

// readRange sets Range and Splits. A store without splits has no key for them.
func (c *catalogue) readRange(at *ReplicaCut, partitions int) error {
	at.Range = shard.Range{To: parley.PartitionID(partitions)}
	v, err := c.get([]byte{keyRange})
	if err != nil || v == nil {
		return err
	}
	n, err := binary.Decode(v, binary.LittleEndian, &at.Range)
	if err == nil {
		at.Splits = make([]Split, (len(v)-n)/binary.Size(Split{}))
		_, err = binary.Decode(v[n:], binary.LittleEndian, at.Splits)
	}
	if err != nil || n+binary.Size(at.Splits) != len(v) || at.Range.From >= at.Range.To || int(at.Range.To) > partitions {
		return fmt.Errorf("%w: invalid partition range (%d bytes)", ErrCorrupt, len(v))
	}
	return nil
}

func (c *ReplicaCut) encodeRange() []byte {
	v, _ := binary.Append(nil, binary.LittleEndian, c.Range) // both have fixed sizes
	v, _ = binary.Append(v, binary.LittleEndian, c.Splits)
	return v
}
