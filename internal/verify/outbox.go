package verify

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// The commands of the outbox, from rules version 3 on.
type (
	// SwitchOutbox turns events on or off in a partition.
	SwitchOutbox struct{ On bool }
	// BeginEpoch names the incarnation of the events that follow.
	BeginEpoch struct {
		Incarnation parley.Incarnation
		Resumed     bool // the outbox was off in some partition
	}
	// SavePosition stores a consumer's position.
	SavePosition struct {
		Consumer string
		Position wal.LSN
	}
	// TrimOutbox drops the events up to a position.
	TrimOutbox struct{ Through wal.LSN }
)

// Outbox is what the log records about the event outbox.
type Outbox struct {
	On        map[parley.PartitionID]bool
	Trimmed   wal.LSN
	Epochs    []Epoch // oldest first; none if the outbox was never on
	Consumers map[string]wal.LSN
}

// Epoch gives the incarnation of the events from a position on.
type Epoch struct {
	From        wal.LSN
	Incarnation parley.Incarnation
}

// Limits of rules version 3.
const (
	consumersMax    = 64
	consumerNameMax = 80
	epochsMax       = 255
)

// rules3Body decodes the commands that version 3 adds.
func (f *fields) rules3Body(kind uint8) any {
	switch kind {
	case 37:
		return &SwitchOutbox{f.flag()}
	case 38:
		return &BeginEpoch{parley.Incarnation(f.num(8)), f.flag()}
	case 39:
		return &SavePosition{f.text(), wal.LSN(f.num(8))}
	case 40:
		return &TrimOutbox{wal.LSN(f.num(8))}
	case 41:
		f.next(16 + 16 + 16 + 8)
		f.pushAddress()
		return &Account{}
	case 42:
		f.next(16 + 16 + 8)
		return &Account{}
	}
	return nil
}

// flag reads a byte that must be 0 or 1.
func (f *fields) flag() bool {
	b := f.num(1)
	f.short = f.short || b > 1
	return b == 1
}

func (b *SwitchOutbox) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if !m.allows(c, rules3) {
		return 0, parley.Unsupported
	}
	m.Outbox.On[c.Partition] = b.On
	return 0, parley.OK
}

// outboxFor checks that a command can change the outbox's row and name a position.
func (m *Model) outboxFor(c *Command, position wal.LSN) parley.Code {
	switch {
	case !m.allows(c, rules3):
		return parley.Unsupported
	case position > c.LSN, m.partitions > 0 && c.Partition != partitionOf(m.partitions, 0, [16]byte{}):
		return parley.BadRequest
	}
	return parley.OK
}

func (b *BeginEpoch) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	o, code := &m.Outbox, m.outboxFor(c, 0)
	if n := len(o.Epochs); code == parley.OK && (n == 0 || o.Epochs[n-1].Incarnation != b.Incarnation) {
		o.Epochs = append(o.Epochs, Epoch{c.LSN, b.Incarnation})
		if n == epochsMax {
			o.Epochs = o.Epochs[1:]
		}
	}
	return 0, code
}

func (b *SavePosition) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	o := &m.Outbox
	switch code := m.outboxFor(c, b.Position); {
	case code != parley.OK:
		return 0, code
	case len(o.Epochs) == 0, b.Consumer == "", len(b.Consumer) > consumerNameMax:
		return 0, parley.BadRequest
	}
	if _, ok := o.Consumers[b.Consumer]; !ok && len(o.Consumers) == consumersMax {
		names, lowest := slices.Sorted(maps.Keys(o.Consumers)), slices.Min(slices.Collect(maps.Values(o.Consumers)))
		delete(o.Consumers, names[slices.IndexFunc(names, func(name string) bool { return o.Consumers[name] == lowest })])
	}
	o.Consumers[b.Consumer] = b.Position
	return 0, parley.OK
}

func (b *TrimOutbox) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch code := m.outboxFor(c, b.Through); {
	case code != parley.OK:
		return 0, code
	case len(m.Outbox.Epochs) == 0:
		return 0, parley.BadRequest
	}
	m.Outbox.Trimmed = max(m.Outbox.Trimmed, b.Through)
	return 0, parley.OK
}

// readOutboxRow reads a row of table 8 or 9. The partition's rules row, in table 7, sorts before it.
func (f *folder) readOutboxRow(p parley.PartitionID, table uint8, id [16]byte, b []byte) error {
	r, m := &fields{b: b}, f.report.Model
	v := r.num(1)
	switch home := partitionOf(f.report.Partitions, 0, id); {
	case id != [16]byte{}:
		return errors.New("outbox row has a non-zero ID")
	case m.RulesVersion(p) < rules3:
		return fmt.Errorf("outbox row needs rules version 3, but partition %d has version %d", p, m.RulesVersion(p))
	case table == 8:
		m.Outbox.On[p] = r.flag()
		return r.end(b, v)
	case p != home:
		return fmt.Errorf("is in partition %d, expected %d", p, home)
	}
	invalid := m.Outbox.read(r, f.report.Cut)
	if err := r.end(b, v); err != nil {
		return err
	}
	return invalid
}

// read decodes the row of table 9, in which no position can be after the cut.
func (o *Outbox) read(r *fields, cut wal.LSN) (err error) {
	o.Trimmed = wal.LSN(r.num(8))
	if o.Trimmed > cut {
		err = fmt.Errorf("outbox is trimmed to position %d, after the checkpoint at %d", o.Trimmed, cut)
	}
	var before Epoch
	for range r.num(1) {
		e := Epoch{wal.LSN(r.num(8)), parley.Incarnation(r.num(8))}
		if e.From <= before.From || e.From > cut {
			err = fmt.Errorf("outbox epoch starts at position %d, expected %d to %d", e.From, before.From+1, cut)
		}
		o.Epochs, before = append(o.Epochs, e), e
	}
	previous := ""
	for range r.num(1) {
		name, position := r.text(), wal.LSN(r.num(8))
		if name <= previous || len(name) > consumerNameMax || position > cut {
			err = fmt.Errorf("invalid consumer %q at position %d (after %q, with the checkpoint at %d)", name, position, previous, cut)
		}
		o.Consumers[name], previous = position, name
	}
	if len(o.Epochs) == 0 || len(o.Consumers) > consumersMax {
		err = fmt.Errorf("invalid outbox row (%d epochs, %d consumers)", len(o.Epochs), len(o.Consumers))
	}
	return err
}
