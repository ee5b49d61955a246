package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
)

// Values is a key-value table in a replicated store, for state that belongs to no partition.
// Changes are commands of the log, so they are ordered with all others, and the values are on
// disk rather than in memory. Apply cannot read them, so there are no conditional changes:
// only the leader writes, and it orders its own.
type Values struct{ e *Engine }

// ValuesOf returns the table of an engine.
func ValuesOf(e *Engine) Values { return Values{e} }

// Value is a key with its value. In Set, a nil value deletes the key, and its earlier values
// leave the disk within Options.EraseWithin, also if the same Set gives it a new one.
type Value struct {
	Key   string
	Value []byte
}

// Set changes values atomically and durably. Together they are limited like a batch.
func (v Values) Set(ctx context.Context, changes ...Value) error {
	if v.e.replica == nil {
		return fmt.Errorf("%w: %w", parley.Unsupported, ErrNotReplicated)
	}
	_, err := v.e.AppendWait(ctx, valuesCommand(changes))
	return err
}

// pruneAtOnce is how many values Prune reads, and deletes, at once.
const pruneAtOnce = 256

// Prune deletes the values with a prefix for which drop returns true. After a split both halves
// have all values, and their owners use it on those of the other half.
func (v Values) Prune(ctx context.Context, prefix string, drop func(Value) bool) error {
	for after := ""; ; {
		list, err := v.List(prefix, after, pruneAtOnce)
		err = errors.Join(err, ctx.Err())
		if err != nil || len(list) == 0 {
			return err
		}
		var dropped []Value
		size := 0
		for _, x := range list {
			after = x.Key
			if !drop(x) {
				continue
			}
			dropped, size = append(dropped, Value{Key: x.Key}), size+len(x.Key)
			if size > 8<<10 { // half of the smallest entry
				break
			}
		}
		if len(dropped) > 0 {
			if err := v.Set(ctx, dropped...); err != nil {
				return err
			}
		}
	}
}

func valuesCommand(changes []Value) Command {
	body := []byte{controlSetValues}
	for _, c := range changes {
		body = append(binary.AppendUvarint(body, uint64(len(c.Key))), c.Key...)
		if c.Value == nil {
			body = append(body, 0)
		} else {
			body = append(binary.AppendUvarint(body, uint64(len(c.Value))+1), c.Value...)
		}
	}
	return Command{Version: controlVersion, Body: body}
}

// eachValue decodes the changes of a command, and reports whether they are valid.
func eachValue(b []byte, f func(key, value []byte)) bool {
	for len(b) > 0 {
		size, n := binary.Uvarint(b)
		if n <= 0 || size >= uint64(len(b)-n) {
			return false
		}
		key := b[n : n+int(size)]
		b = b[n+len(key):]
		size, n = binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n)+1 {
			return false
		}
		var value []byte
		if size > 0 {
			value = b[n : n+int(size)-1]
		}
		b = b[n+len(value):]
		f(key, value)
	}
	return true
}

func validValues(b []byte) bool { return eachValue(b, func(_, _ []byte) {}) }

// headValues are the values that changed in a head. They are copies, because a reader may
// still have the head when its buffer is released.
type headValues struct {
	mu      sync.Mutex
	changed map[string][]byte
}

// apply reports whether a key was deleted.
func (h *headValues) apply(changes []byte) (deleted bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.changed == nil {
		h.changed = make(map[string][]byte)
	}
	eachValue(changes, func(key, value []byte) {
		h.changed[string(key)], deleted = slices.Clone(value), deleted || value == nil
	})
	return deleted
}

func valueKey(key string) []byte { return append([]byte{keyValue}, key...) }

// compactValues drops deleted and replaced values from the catalogue's files.
func (c *catalogue) compactValues(ctx context.Context) error {
	return c.db.Compact(ctx, []byte{keyValue}, []byte{keyValue + 1})
}

// put adds the values of a closed head to its flush.
func (h *headValues) put(b kv.Batch) (err error) {
	for _, key := range slices.Sorted(maps.Keys(h.changed)) {
		if value := h.changed[key]; value == nil {
			err = errors.Join(err, b.Delete(valueKey(key)))
		} else {
			err = errors.Join(err, b.Set(valueKey(key), value))
		}
	}
	return err
}

// Get returns a copy of a value, or nil if the key has none.
func (v Values) Get(key string) ([]byte, error) {
	if err := v.e.hold(); err != nil {
		return nil, err
	}
	defer v.e.readers.RUnlock()
	for _, h := range slices.Backward(*v.e.heads.Load()) {
		h.values.mu.Lock()
		value, changed := h.values.changed[key]
		h.values.mu.Unlock()
		if changed {
			return slices.Clone(value), nil
		}
	}
	return v.e.catalogue.get(valueKey(key))
}

// List returns up to limit values whose keys have a prefix and sort after the given key, in
// order. It takes time for every unflushed change, so it is for background work.
func (v Values) List(prefix, after string, limit int) ([]Value, error) {
	if err := v.e.hold(); err != nil {
		return nil, err
	}
	defer v.e.readers.RUnlock()
	found := make(map[string][]byte)
	for _, h := range *v.e.heads.Load() {
		h.values.mu.Lock()
		for key, value := range h.values.changed {
			if key > after && strings.HasPrefix(key, prefix) {
				found[key] = slices.Clone(value)
			}
		}
		h.values.mu.Unlock()
	}
	it, err := v.e.catalogue.db.NewIter(valueKey(max(prefix, after)), []byte{keyValue + 1})
	if err != nil {
		return nil, err
	}
	for ok, stored := it.First(), 0; ok && stored < limit && strings.HasPrefix(string(it.Key()[1:]), prefix); ok = it.Next() {
		key := string(it.Key()[1:])
		if _, changed := found[key]; !changed && key > after {
			found[key] = append([]byte{}, it.Value()...)
			stored++
		}
	}
	var list []Value
	for _, key := range slices.Sorted(maps.Keys(found)) {
		if found[key] != nil && len(list) < limit {
			list = append(list, Value{key, found[key]})
		}
	}
	return list, errors.Join(it.Error(), it.Close())
}
