package media

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/values"
)

// sharedRangeKey has the shard's partitions once it has dropped the records of all others.
const sharedRangeKey = sharedPrefix + "range"

// dropsMax is how many records are dropped with one command.
const dropsMax = 100

// DropForeign deletes the records that a split has given to another shard, and leaves their
// objects alone. It does nothing if that has been done. After an error, call it again.
func (f *Folder) DropForeign(ctx context.Context) error {
	if !f.shards.several() {
		return nil
	}
	table, own := f.opts.Shared, f.opts.Shard.Own().String()
	if done, err := table.Get(sharedRangeKey); err != nil || string(done) == own {
		return err
	}
	f.mu.Lock()
	days := slices.Collect(maps.Keys(f.days))
	f.mu.Unlock()
	for _, d := range days {
		var foreign []*Record
		err := values.Each(table, sharedRecordPrefix+dayName(d)+"/", func(v values.Value) error {
			id, err := parley.ParseMediaID(strings.TrimSuffix(path.Base(v.Key), recordSuffix))
			if err != nil {
				return fmt.Errorf("value %q: %w", v.Key, err)
			}
			r, err := decodeRecord(id, v.Value)
			if err != nil {
				return fmt.Errorf("value %q: %w", v.Key, err)
			}
			if f.shards.foreign(r) {
				foreign = append(foreign, r)
			}
			if len(foreign) == dropsMax {
				if err := f.drop(d, foreign); err != nil {
					return err
				}
				foreign = nil
			}
			return ctx.Err()
		})
		if err == nil && len(foreign) > 0 {
			err = f.drop(d, foreign)
		}
		if err != nil {
			return fmt.Errorf("media: drop the records of other shards: %w", err)
		}
	}
	return table.Set(values.Value{Key: sharedRangeKey, Value: []byte(own)})
}

// drop deletes foreign records of a day, which nothing else changes, and lowers its totals.
func (f *Folder) drop(d uint32, records []*Record) error {
	var changes []values.Value
	var files, bytes int64
	for _, r := range records {
		changes = append(changes, values.Value{Key: recordKey(r.Media)})
		if !r.moving {
			files, bytes = files+1, bytes+r.Size
		}
	}
	f.settling.Lock()
	defer f.settling.Unlock()
	at := f.dayAt(d)
	at.files, at.bytes = at.files-files, at.bytes-bytes
	if err := f.opts.Shared.Set(append(changes, dayValue(d, at))...); err != nil {
		return err
	}
	f.add(d, -files, -bytes)
	return nil
}
