package shardtest

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley/internal/shard/values"
)

// Table implements values.Table in memory, for a term that never ends.
type Table struct {
	mu     sync.Mutex // guards below
	values map[string][]byte
	before func(changes []values.Value)
}

// NewTable returns an empty table.
func NewTable() *Table { return &Table{values: map[string][]byte{}} }

// Get implements values.Table.
func (t *Table) Get(key string) ([]byte, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.values[key]), nil
}

// List implements values.Table.
func (t *Table) List(prefix, after string, limit int) (page []values.Value, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(t.values)) {
		if strings.HasPrefix(key, prefix) && key > after && len(page) < limit {
			page = append(page, values.Value{Key: key, Value: t.values[key]})
		}
	}
	return page, nil
}

// Set implements values.Table.
func (t *Table) Set(changes ...values.Value) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.before != nil {
		t.before(changes)
	}
	for _, v := range changes {
		t.values[v.Key] = v.Value
		if v.Value == nil {
			delete(t.values, v.Key)
		}
	}
	return nil
}

// Confirm implements values.Table.
func (*Table) Confirm() error { return nil }

// OnSet makes Set call f first, with the table locked. Nil removes the callback.
func (t *Table) OnSet(f func(changes []values.Value)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.before = f
}

// Keys returns all keys in order.
func (t *Table) Keys() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.values))
}

// Clone returns a table with the same values, as a split does.
func (t *Table) Clone() *Table {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &Table{values: maps.Clone(t.values)}
}
