package values

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// Daily is a part of a table whose values belong to a day, counted from 1970. The first write
// of a day or of a term starts to delete, in the background, the days before yesterday.
type Daily struct {
	Table  Table
	Prefix string

	today    atomic.Int64 // the last day that was marked and cleaned up after
	expiring atomic.Bool
}

// Key returns the key of a value.
func (d *Daily) Key(day int64, id []byte) string {
	return fmt.Sprintf("%s%06d/%s", d.Prefix, day, id)
}

// Marker returns the value which says that a day has values. It lets old days be found
// without listing the current one.
func (d *Daily) Marker(day int64) Value {
	return Value{fmt.Sprintf("%sdays/%06d", d.Prefix, day), []byte{}}
}

// Set changes values on a day, atomically.
func (d *Daily) Set(day int64, changes ...Value) error {
	first := d.today.Load() != day
	if first {
		changes = append([]Value{d.Marker(day)}, changes...)
	}
	if err := d.Table.Set(changes...); err != nil {
		return err
	}
	if first && d.today.Swap(day) != day && !d.expiring.Swap(true) {
		go func() { // it ends with the term, at the latest
			defer d.expiring.Store(false)
			if d.expire(day-1) != nil {
				d.today.Store(0) // the next write tries again
			}
		}()
	}
	return nil
}

// deletionsMax is how many keys fit into one Set with the smallest head size.
const deletionsMax = 200

// expire deletes the days before the given one.
func (d *Daily) expire(oldest int64) error {
	markers := d.Prefix + "days/"
	return Each(d.Table, markers, func(marker Value) error {
		if marker.Key >= d.Marker(oldest).Key {
			return nil
		}
		var batch []Value
		err := Each(d.Table, d.Prefix+strings.TrimPrefix(marker.Key, markers)+"/", func(v Value) (err error) {
			batch = append(batch, Value{Key: v.Key})
			if len(batch) == deletionsMax {
				err, batch = d.Table.Set(batch...), nil
			}
			return err
		})
		if err != nil {
			return err
		}
		return d.Table.Set(append(batch, Value{Key: marker.Key})...)
	})
}
