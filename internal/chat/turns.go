package chat

// turns are values of which the greatest has its turn first: a binary heap. To put a
// thousand in order of which a page is read costs less than to sort them.
type turns[T any] struct {
	all     []T
	compare func(a, b *T) int
}

// order makes turns of what was put into all.
func (t *turns[T]) order() {
	for i := len(t.all)/2 - 1; i >= 0; i-- {
		t.sink(i)
	}
}

// first is the greatest, nil where there is none. It is valid until the next change.
func (t *turns[T]) first() *T {
	if len(t.all) == 0 {
		return nil
	}
	return &t.all[0]
}

func (t *turns[T]) add(x T) {
	t.all = append(t.all, x)
	for i := len(t.all) - 1; i > 0; {
		above := (i - 1) / 2
		if t.compare(&t.all[i], &t.all[above]) <= 0 {
			break
		}
		t.all[i], t.all[above] = t.all[above], t.all[i]
		i = above
	}
}

// take takes the greatest away. There must be one.
func (t *turns[T]) take() T {
	x, last := t.all[0], len(t.all)-1
	t.all[0] = t.all[last]
	t.all = t.all[:last]
	t.sink(0)
	return x
}

func (t *turns[T]) sink(i int) {
	for {
		next := 2*i + 1
		if next >= len(t.all) {
			return
		}
		if next+1 < len(t.all) && t.compare(&t.all[next+1], &t.all[next]) > 0 {
			next++
		}
		if t.compare(&t.all[next], &t.all[i]) <= 0 {
			return
		}
		t.all[i], t.all[next] = t.all[next], t.all[i]
		i = next
	}
}
