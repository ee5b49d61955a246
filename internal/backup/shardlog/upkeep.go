package shardlog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/sample"
	"github.com/parleychat/parley/tiering/object"
)

// Needs reports whether a restore from the shards of a backup may need an object that is older than that backup.
func (l Log) Needs(name string, bases []Base) bool {
	if !strings.HasPrefix(name, l.prefix()) {
		return false
	}
	p, err := l.parse(name)
	if err != nil {
		return name == l.prefix()+begunObject || name == l.prefix()+forkedObject
	}
	i := slices.IndexFunc(bases, func(b Base) bool { return b.Has(p.shard) })
	return i >= 0 && bases[i].Index != 0 && p.last > bases[i].Index && !recovered(p.term, bases[i].Term)
}

// Checked is the result of Check.
type Checked struct {
	Objects, Read int
	Bytes         int64 // that were read
	Faults        []error
}

// Check decodes a random share of the pieces, rounded up.
func (l Log) Check(ctx context.Context, share float64) (c Checked, err error) {
	type stored struct {
		piece
		bytes int64
	}
	var all []stored
	for info, err := range l.Store.List(ctx, l.prefix()) {
		if err != nil {
			return c, err
		}
		if name := strings.TrimPrefix(info.Name, l.prefix()); name == begunObject || strings.HasPrefix(name, marksDir) {
			continue
		}
		c.Objects++
		if p, err := l.parse(info.Name); err != nil {
			c.Faults = append(c.Faults, err)
		} else {
			all = append(all, stored{p, info.Size})
		}
	}
	drawn := sample.Draw(all, share)
	c.Read = len(drawn)
	for i := range drawn {
		c.Bytes += drawn[i].bytes
	}
	faults := make([]error, len(drawn))
	err = each(len(drawn), func(i int) error {
		entries, err := l.read(ctx, &drawn[i].piece)
		for k := 0; k < len(entries) && err == nil; k++ {
			err = eachCommand(&entries[k], func(*engine.Command) {})
		}
		if errors.Is(err, ErrDamaged) || errors.Is(err, object.ErrCorrupt) {
			faults[i] = err
		} else if !errors.Is(err, object.ErrNotFound) { // it was pruned
			return err
		}
		return nil
	})
	c.Faults = append(c.Faults, slices.DeleteFunc(faults, func(err error) bool { return err == nil })...)
	return c, err
}
