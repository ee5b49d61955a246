package chat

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

var (
	emittingKey = engine.Key{Table: tableEmitting}
	outboxKey   = engine.Key{Table: tableOutbox}
)

// AppendTo implements engine.Row.
func (r *emittingRow) AppendTo(b []byte) []byte { return append(b, rowVersion, byte(one(r.on))) }

func decodeEmitting(b []byte) (engine.Row, error) {
	if len(b) != 2 || b[0] != rowVersion || b[1] > 1 {
		return nil, fmt.Errorf("%w: invalid outbox switch (%d bytes)", engine.ErrCorrupt, len(b))
	}
	return &emittingRow{b[1] == 1}, nil
}

func isOn(slot *engine.Slot) bool { return slot != nil && slot.Row().(*emittingRow).on }

func emitting(tx *engine.Tx) bool {
	row, ok := tx.Singleton(tableEmitting).(*emittingRow)
	return ok && row.on
}

func applyOutbox(tx *engine.Tx, d *decoder) engine.Result {
	on, slot := d.u8(), tx.Find(emittingKey)
	switch {
	case !d.whole() || on > 1:
		return refuse(parley.BadRequest)
	case isOn(slot) == (on == 1):
		return engine.Result{Repeat: true}
	case slot == nil:
		tx.Insert(emittingKey, &emittingRow{true})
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
	b = append(appendU64(append(b, rowVersion), uint64(s.Trimmed)), byte(len(s.Epochs)))
	for _, e := range s.Epochs {
		b = appendU64(appendU64(b, uint64(e.From)), uint64(e.Incarnation))
	}
	b = append(b, byte(len(s.Consumers)))
	for _, c := range s.Consumers {
		b = appendU64(appendText(b, c.Name), uint64(c.Position))
	}
	return b
}

func decodeOutbox(b []byte) (engine.Row, error) {
	d := decoder{b: b}
	v, s := d.u8(), &OutboxState{Trimmed: Position(d.u64())}
	for range d.u8() {
		s.Epochs = append(s.Epochs, Epoch{Position(d.u64()), parley.Incarnation(d.u64())})
	}
	for range d.u8() {
		s.Consumers = append(s.Consumers, ConsumerPosition{d.text(), Position(d.u64())})
	}
	if v != rowVersion || !d.whole() || len(s.Epochs) == 0 {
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

// applyEpoch creates the row or adds an epoch to it, and reports an interruption to consumers.
func applyEpoch(tx *engine.Tx, d *decoder) engine.Result {
	e, resumed := Epoch{Position(tx.LSN()), parley.Incarnation(d.u64())}, d.u8()
	if !d.whole() || resumed > 1 || !tx.Owns(parley.DefaultTenant, outboxKey.A) {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(outboxKey)
	if slot == nil {
		tx.Insert(outboxKey, &OutboxState{Epochs: []Epoch{e}})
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

// applyPosition stores a consumer's position, which may be lower than before.
func applyPosition(tx *engine.Tx, d *decoder) engine.Result {
	c, slot := ConsumerPosition{d.text(), Position(d.u64())}, tx.Find(outboxKey)
	if !d.whole() || slot == nil || c.Name == "" || len(c.Name) > ConsumerNameMax || c.Position > Position(tx.LSN()) {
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

func applyTrim(tx *engine.Tx, d *decoder) engine.Result {
	through, slot := Position(d.u64()), tx.Find(outboxKey)
	switch {
	case !d.whole() || slot == nil || through > Position(tx.LSN()):
		return refuse(parley.BadRequest)
	case through <= slot.Row().(*OutboxState).Trimmed:
		return engine.Result{Repeat: true}
	}
	tx.Change(slot).(*OutboxState).Trimmed = through
	return engine.Result{}
}
