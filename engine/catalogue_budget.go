package engine

// joinBudget sizes the memtable of a catalogue that shares a node's caches.
func (c *catalogue) joinBudget() {
	if c.budget == nil {
		return
	}
	var size int64
	names, _ := c.fs.List(c.dir) // Pebble reports what cannot be read
	for _, name := range names {
		if info, err := c.fs.Stat(c.fs.PathJoin(c.dir, name)); err == nil {
			size += info.Size()
		}
	}
	c.memtable = c.budget.Catalogues.Join(size)
}

func (c *catalogue) leaveBudget() {
	if c.memtable != 0 {
		c.budget.Catalogues.Leave(c.memtable)
		c.memtable = 0
	}
}
