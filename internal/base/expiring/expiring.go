// Package expiring has maps of limited size that forget their older entries.
package expiring

import (
	"sync"
	"time"
)

// generationMax limits each half of a Map.
const generationMax = 1 << 15

// Map is a map whose entries have a lifetime. When it is full, it forgets the older half.
// It is safe for concurrent use, and the zero value is ready.
type Map[K comparable, V any] struct {
	mu      sync.Mutex // guards below
	entries Generations[K, entry[V]]
}

type entry[V any] struct {
	value   V
	expires time.Time
}

// Get returns a value unless it has expired.
func (x *Map[K, V]) Get(key K, now time.Time) (value V, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.entries.Get(key)
	if !now.Before(e.expires) {
		return value, false
	}
	return e.value, true
}

// Set stores a value.
func (x *Map[K, V]) Set(key K, value V, now time.Time, lifetime time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.entries.Young() >= generationMax {
		x.entries.Rotate()
	}
	x.entries.Set(key, entry[V]{value, now.Add(lifetime)})
}

// Delete removes a value.
func (x *Map[K, V]) Delete(key K) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.entries.Delete(key)
}
