package backup

import (
	"bytes"
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

// erasuresOf reads the list of those who were erased.
func erasuresOf(ctx context.Context, s object.Store) ([]parley.Erasure, error) {
	names, err := noticesOf(ctx, s, erasures)
	all := make([]parley.Erasure, len(names))
	for i, name := range names {
		if all[i], err = parley.ParseErasure(name); err != nil {
			return nil, fmt.Errorf("%s is not a valid erasure record name: %w", name, err)
		}
	}
	return all, err
}

// erase keeps users out of the store who were erased, whatever moment it is of. pieces are all
// of its log.
func (w *relog) erase(ctx context.Context, pieces []piece) error {
	users, err := erasuresOf(ctx, w.r.store)
	if err != nil || len(users) == 0 {
		return err
	}
	deletions, err := w.behind(ctx, pieces, w.r.rules.DeletedBy(users))
	if err != nil {
		return err
	}
	if err := w.r.write(replayFile, ""); err != nil {
		return err
	}
	return w.r.rules.EraseAgain(w.r.dir, users, deletions)
}

// behind finds commands that came after the moment to which the store is restored.
func (w *relog) behind(ctx context.Context, pieces []piece, wanted func(c *engine.Command) bool) (found []engine.Command, err error) {
	for _, p := range valid(pieces) {
		if p.end() <= w.next {
			continue
		}
		records, err := p.read(ctx, w.r.store, w.next)
		if err != nil {
			return nil, err
		}
		for i := range records {
			c, err := engine.ParseRecord(records[i].Body)
			if err != nil {
				return nil, err
			}
			if wanted(&c) {
				c.Body = bytes.Clone(c.Body)
				found = append(found, c)
			}
		}
	}
	return found, nil
}
