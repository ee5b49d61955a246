package expiring

// Generations is a map that keeps an entry until the second Rotate after it was set. Its owner decides when to
// rotate, and does the locking. The zero value is ready.
type Generations[K comparable, V any] struct{ young, old map[K]V }

// Get returns a key's value, or the zero value.
func (g *Generations[K, V]) Get(key K) V {
	if value, ok := g.young[key]; ok {
		return value
	}
	return g.old[key]
}

// Set stores a value in the young generation.
func (g *Generations[K, V]) Set(key K, value V) {
	if g.young == nil {
		g.young = make(map[K]V)
	}
	g.young[key] = value
}

// Delete removes a value.
func (g *Generations[K, V]) Delete(key K) {
	delete(g.young, key)
	delete(g.old, key)
}

// Young returns the number of entries in the young generation.
func (g *Generations[K, V]) Young() int { return len(g.young) }

// Rotate forgets the old generation, and reports whether it had entries. Its memory is reused unless the
// generations are shrinking, so a steady load allocates nothing, and the memory of a peak is freed.
func (g *Generations[K, V]) Rotate() (forgot bool) {
	forgot = len(g.old) > 0
	if len(g.old) > len(g.young) {
		g.old = nil
	}
	clear(g.old)
	g.young, g.old = g.old, g.young
	return forgot
}
