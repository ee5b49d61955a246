// Package expiring has a map of limited size whose entries have a lifetime.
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
	mu         sync.Mutex // guards below
	young, old map[K]entry[V]
}

type entry[V any] struct {
	value   V
	expires time.Time
}

// Get returns a value unless it has expired.
func (x *Map[K, V]) Get(key K, now time.Time) (value V, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e, ok := x.young[key]
	if !ok {
		e = x.old[key]
	}
	if !now.Before(e.expires) {
		return value, false
	}
	return e.value, true
}

// Set stores a value.
func (x *Map[K, V]) Set(key K, value V, now time.Time, lifetime time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.young == nil || len(x.young) >= generationMax {
		x.old, x.young = x.young, make(map[K]entry[V])
	}
	x.young[key] = entry[V]{value, now.Add(lifetime)}
}

// Delete removes a value.
func (x *Map[K, V]) Delete(key K) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.young, key)
	delete(x.old, key)
}
