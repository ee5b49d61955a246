package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// This file applies the commands that Outbox appends.

// emittingRow says whether a partition emits changes.
type emittingRow struct{ on bool }

// The keys of a partition's outbox switch, and of the OutboxState.
var (
	EmittingKey = engine.Key{Table: tableEmitting}
	OutboxKey   = engine.Key{Table: tableOutbox}
)

// AppendTo implements engine.Row.
func (r *emittingRow) AppendTo(b []byte) []byte { return append(b, rowVersion, byte(one(r.on))) }

func decodeEmitting(b []byte) (engine.Row, error) {
	if len(b) != 2 || b[0] != rowVersion || b[1] > 1 {
		return nil, fmt.Errorf("%w: invalid outbox switch (%d bytes)", engine.ErrCorrupt, len(b))
	}
	return &emittingRow{b[1] == 1}, nil
}

// IsEmitting reports whether the row at EmittingKey, which may be nil, has the outbox on.
func IsEmitting(slot *engine.Slot) bool { return slot != nil && slot.Row().(*emittingRow).on }

func emitting(tx *engine.Tx) bool {
	row, ok := tx.Singleton(tableEmitting).(*emittingRow)
	return ok && row.on
}

func (*Machine) switchOutbox(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	on, slot := d.U8(), tx.Find(EmittingKey)
	switch {
	case !d.Whole() || on > 1:
		return refuse(parley.BadRequest)
	case IsEmitting(slot) == (on == 1):
		return engine.Result{Repeat: true}
	case slot == nil:
		tx.Insert(EmittingKey, &emittingRow{true})
	default:
		tx.Change(slot).(*emittingRow).on = on == 1
	}
	return engine.Result{}
}

// OutboxState is what the log records about the Outbox. A store has one such row.
type OutboxState struct {
	Trimmed   Position           // the changes up to here are gone
	Epochs    []Epoch            // oldest first; none if the outbox was never on
	Consumers []ConsumerPosition // sorted by name
}

// Epoch names the changes from a position on. A restored store uses positions again, so only
// an incarnation and a position together identify a change.
type Epoch struct {
	From        Position
	Incarnation parley.Incarnation
}

// ConsumerPosition says up to where a consumer has processed the outbox.
type ConsumerPosition struct {
	Name     string
	Position Position
}

// These limits are part of the rules, so they never change.
const (
	ConsumersMax    = 64 // another one replaces the one with the lowest position
	ConsumerNameMax = 80 // bytes
	outboxEpochsMax = 255
)

// AppendTo implements engine.Row.
func (s *OutboxState) AppendTo(b []byte) []byte {
	b = append(AppendU64(append(b, rowVersion), uint64(s.Trimmed)), byte(len(s.Epochs)))
	for _, e := range s.Epochs {
		b = AppendU64(AppendU64(b, uint64(e.From)), uint64(e.Incarnation))
	}
	b = append(b, byte(len(s.Consumers)))
	for _, c := range s.Consumers {
		b = AppendU64(AppendText(b, c.Name), uint64(c.Position))
	}
	return b
}

// DecodeOutbox reads an OutboxState row.
func DecodeOutbox(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, s := d.U8(), &OutboxState{Trimmed: Position(d.U64())}
	for range d.U8() {
		s.Epochs = append(s.Epochs, Epoch{Position(d.U64()), parley.Incarnation(d.U64())})
	}
	for range d.U8() {
		s.Consumers = append(s.Consumers, ConsumerPosition{d.Text(), Position(d.U64())})
	}
	if v != rowVersion || !d.Whole() || len(s.Epochs) == 0 {
		return nil, fmt.Errorf("%w: invalid outbox row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return s, nil
}

// IncarnationAt returns the incarnation under which the change at a position was emitted.
func (s *OutboxState) IncarnationAt(p Position) parley.Incarnation {
	for i, e := range slices.Backward(s.Epochs) {
		if e.From <= p || i == 0 {
			return e.Incarnation
		}
	}
	return 0
}

// PositionOf returns the stored position of a consumer.
func (s *OutboxState) PositionOf(name string) (Position, bool) {
	if i, ok := s.find(name); ok {
		return s.Consumers[i].Position, true
	}
	return 0, false
}

func (s *OutboxState) find(name string) (int, bool) {
	return slices.BinarySearchFunc(s.Consumers, name, func(c ConsumerPosition, name string) int { return strings.Compare(c.Name, name) })
}

// beginEpoch creates the row or adds an epoch to it, and reports an interruption to consumers.
func (*Machine) beginEpoch(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	e, resumed := Epoch{Position(tx.LSN()), parley.Incarnation(d.U64())}, d.U8()
	if !d.Whole() || resumed > 1 || !tx.Owns(parley.DefaultTenant, OutboxKey.A) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(OutboxKey)
	if slot == nil {
		tx.Insert(OutboxKey, &OutboxState{Epochs: []Epoch{e}})
		return engine.Result{}
	}
	tx.Change(slot).(*OutboxState).begin(e)
	if resumed == 1 {
		emit(tx, &Change{Type: OutboxResumed})
	}
	return engine.Result{}
}

// begin adds an epoch, unless its incarnation is the current one.
func (s *OutboxState) begin(e Epoch) {
	if s.IncarnationAt(e.From) != e.Incarnation {
		s.Epochs = append(s.Epochs[max(len(s.Epochs)+1-outboxEpochsMax, 0):], e)
	}
}

// savePosition stores a consumer's position, which may be lower than before.
func (*Machine) savePosition(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	c, slot := ConsumerPosition{d.Text(), Position(d.U64())}, tx.Find(OutboxKey)
	if !d.Whole() || slot == nil || c.Name == "" || len(c.Name) > ConsumerNameMax || c.Position > Position(tx.LSN()) {
		return refuse(parley.BadRequest)
	}
	tx.Change(slot).(*OutboxState).save(c)
	return engine.Result{}
}

func (s *OutboxState) save(c ConsumerPosition) {
	if i, ok := s.find(c.Name); ok {
		s.Consumers[i] = c
		return
	}
	if len(s.Consumers) == ConsumersMax {
		i, _ := s.find(slices.MinFunc(s.Consumers, func(a, b ConsumerPosition) int { return cmp.Compare(a.Position, b.Position) }).Name)
		s.Consumers = slices.Delete(s.Consumers, i, i+1)
	}
	i, _ := s.find(c.Name)
	s.Consumers = slices.Insert(s.Consumers, i, c)
}

func (*Machine) trim(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	through, slot := Position(d.U64()), tx.Find(OutboxKey)
	switch {
	case !d.Whole() || slot == nil || through > Position(tx.LSN()):
		return refuse(parley.BadRequest)
	case through <= slot.Row().(*OutboxState).Trimmed:
		return engine.Result{Repeat: true}
	}
	tx.Change(slot).(*OutboxState).Trimmed = through
	return engine.Result{}
}

// ChangeOutbox does what an epoch, trim or position command does, to a row that is stored outside the engine.
func ChangeOutbox(row *OutboxState, kind uint8, body []byte, next Position) error {
	switch d := (Decoder{Rest: body}); {
	case kind == KindEpoch:
		for _, c := range row.Consumers { // one may be at the start of the previous epoch, which has no change
			next = max(next, c.Position+1)
		}
		row.begin(Epoch{next, parley.Incarnation(d.U64())})
	case len(row.Epochs) == 0:
		return fmt.Errorf("%w: the outbox was never on", parley.BadRequest)
	case kind == KindTrim:
		row.Trimmed = max(row.Trimmed, Position(d.U64()))
	default:
		p := ConsumerPosition{d.Text(), Position(d.U64())}
		if !d.Whole() || p.Name == "" || len(p.Name) > ConsumerNameMax {
			return fmt.Errorf("%w: a consumer's name must have 1 to %d bytes", parley.BadRequest, ConsumerNameMax)
		}
		row.save(p)
	}
	return nil
}
