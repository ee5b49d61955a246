package shardlog

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// Replay calls feed with the entries of a step that follow the one with an index and a term. They
// have no Members.
func (l Log) Replay(ctx context.Context, step Step, index, term uint64, feed func(engine.Entry) error) error {
	if index >= step.Last {
		return nil
	}
	pieces, err := l.after(ctx, step.Shard, index)
	if err != nil {
		return err
	}
	pieces = slices.DeleteFunc(pieces, func(p piece) bool { return p.first > step.Last })
	err = l.readAll(ctx, pieces, func(entries []engine.Entry) error {
		for i, e := range entries {
			switch {
			case e.Index == index && e.Term != term && !mutant.On(ignoresForks):
				return fmt.Errorf("%w: entry %d of shard %d has term %d instead of %d, as after a forced recovery; "+
					"restore a later backup, or to an earlier time",
					ErrDamaged, index, step.Shard, e.Term, term)
			case e.Index == index+1 && e.Index <= step.Last && recovered(term, e.Term):
				return fmt.Errorf("%w: shard %d was recovered by force after entry %d; restore a later backup, or to an earlier time",
					ErrDamaged, step.Shard, index)
			case i > 0 && e.Index == index+1 && e.Index <= step.Last:
				if err := feed(e); err != nil {
					return err
				}
				index, term = e.Index, e.Term
			}
		}
		return nil
	})
	if err == nil && index < step.Last {
		err = fmt.Errorf("%w: entry %d of shard %d is missing; it may have been pruned since the restore began", ErrDamaged, index+1, step.Shard)
	}
	return err
}

// readAll calls f with the entries of each piece in turn. It fetches several at once, because most are small.
func (l Log) readAll(ctx context.Context, pieces []piece, f func([]engine.Entry) error) error {
	for some := range slices.Chunk(pieces, requestsMax) {
		read := make([][]engine.Entry, len(some))
		err := each(len(some), func(i int) (err error) {
			read[i], err = l.read(ctx, &some[i])
			return err
		})
		for i := 0; i < len(read) && err == nil; i++ {
			err = f(read[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Later returns the wanted commands among those that were shipped after a target, also by the
// shards that have split off it since.
func (l Log) Later(ctx context.Context, t *Target, wanted func(*engine.Command) bool) (found []engine.Command, err error) {
	for ids := []shard.ID{t.From}; len(ids) > 0; ids = ids[1:] {
		pieces, err := l.after(ctx, ids[0], t.Last)
		if err != nil {
			return nil, err
		}
		for _, p := range pieces {
			if p.split > ids[0] && t.Has(p.split) && !slices.Contains(ids, p.split) {
				ids = append(ids, p.split)
			}
		}
		err = l.readAll(ctx, pieces, func(entries []engine.Entry) (err error) {
			for i := 0; i < len(entries) && err == nil; i++ {
				err = eachCommand(&entries[i], func(c *engine.Command) {
					if entries[i].Index > t.Last && wanted(c) {
						found = append(found, *c)
						found[len(found)-1].Body = bytes.Clone(c.Body)
					}
				})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
