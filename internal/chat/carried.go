package chat

import (
	"errors"
	"slices"
	"sync"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard/values"
)

// The rows of the heartbeats and of the outbox are stored in one fixed partition. A shard
// without that partition keeps the same bytes as replicated values, which a split copies.

const (
	beatsValue  = "chat/beats"
	outboxValue = "chat/outbox"
)

// PrepareSplit stores what the upper half of a split inherits from rows that stay in the lower
// half. Call it after the leader's layers have stopped, and before the split is proposed.
func PrepareSplit(s *Service, table values.Table) error {
	var rows []values.Value
	for name, key := range map[string]engine.Key{beatsValue: rules.BeatsKey, outboxValue: rules.OutboxKey} {
		s.engine.View(s.place(key.A), func(v *engine.View) {
			if slot := v.Find(key); slot != nil {
				rows = append(rows, values.Value{Key: name, Value: slot.Row().AppendTo(nil)})
			}
		})
	}
	if len(rows) == 0 {
		return nil
	}
	return table.Set(rows...)
}

// carried is the two rows, as last stored.
type carried struct {
	writing sync.Mutex // held from reading a row until it is stored
	mu      sync.Mutex // guards below
	beats   rules.Beats
	outbox  OutboxState
}

// carries returns the values that replace a row of a fixed partition, or nil if the row is used.
func (s *Service) carries(key engine.Key) *carried {
	if s.owns(s.place(key.A)) {
		return nil
	}
	return &s.shards.carried
}

func (c *carried) load(table values.Reader) error {
	return errors.Join(loadRow(table, beatsValue, rules.DecodeBeats, &c.beats), loadRow(table, outboxValue, rules.DecodeOutbox, &c.outbox))
}

func loadRow[T any](table values.Reader, key string, decode func([]byte) (engine.Row, error), to *T) error {
	b, err := table.Get(key)
	if b == nil || err != nil {
		return err
	}
	row, err := decode(b)
	if err == nil {
		*to = *any(row).(*T)
	}
	return err
}

func (c *carried) copies() (rules.Beats, OutboxState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	outbox := OutboxState{
		Trimmed:   c.outbox.Trimmed,
		Epochs:    slices.Clone(c.outbox.Epochs),
		Consumers: slices.Clone(c.outbox.Consumers),
	}
	return rules.Beats{Epochs: slices.Clone(c.beats.Epochs)}, outbox
}

// beat stores a heartbeat of the newest epoch.
func (c *carried) beat(table values.Table, b rules.Beat) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	row, _ := c.copies()
	if n := len(row.Epochs); n > 0 && row.Epochs[n-1].Epoch == b.Epoch {
		b.At, row.Epochs = max(b.At, row.Epochs[n-1].At), row.Epochs[:n-1]
	}
	row.Epochs = append(row.Epochs[max(len(row.Epochs)+1-rules.EpochsMax, 0):], b)
	if err := table.Set(values.Value{Key: beatsValue, Value: row.AppendTo(nil)}); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.beats = row
	return nil
}

// changeOutbox does what the command of an Outbox does to the row. next is above the position
// of every change so far.
func (c *carried) changeOutbox(table values.Table, kind uint8, body []byte, next Position) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	_, row := c.copies()
	if err := rules.ChangeOutbox(&row, kind, body, next); err != nil {
		return err
	}
	if err := table.Set(values.Value{Key: outboxValue, Value: row.AppendTo(nil)}); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outbox = row
	return nil
}
