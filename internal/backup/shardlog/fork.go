package shardlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// ErrForked says that the location has entries which the cluster has lost. Shipping or a backup would
// join two histories, so the location stays as it is.
var ErrForked = errors.New("the backup location has acknowledged changes that a cluster which uses it lacks, as after a start from " +
	"old copies or a rollback of disks; restore the cluster from it to get them back, or go on with a new backup location")

// forkedObject records that. It is an empty mark, so that all releases accept it.
const forkedObject = marksDir + "forked"

// CheckNotForked returns ErrForked if a node has recorded a fork.
func (l Log) CheckNotForked(ctx context.Context) error {
	_, err := l.Store.Stat(ctx, l.prefix()+forkedObject)
	if err == nil {
		return fmt.Errorf("%w; if that cluster was a test copy and is stopped, delete %s", ErrForked, l.prefix()+forkedObject)
	} else if errors.Is(err, object.ErrNotFound) {
		return nil
	}
	return err
}

// awaitEvery is the pause between two readings of the marks.
const awaitEvery = time.Second

// AwaitChecked waits for a new claim for each of some shards, which shows that its leader has found no fork. It returns
// ErrForked if one has. It returns nil after a limit, because a leader may ship to another location.
func (l Log) AwaitChecked(ctx context.Context, shards []shard.ID, limit time.Duration) error {
	if _, err := l.Store.Stat(ctx, l.prefix()+begunObject); errors.Is(err, object.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	var first map[shard.ID][]claim
	for began := time.Now(); ; {
		claims, err := l.claims(ctx)
		if err != nil && !errors.Is(err, ErrDamaged) { // a corrupt mark must not stop backups
			return err
		}
		if first == nil {
			first = claims
		}
		unchecked := slices.ContainsFunc(shards, func(id shard.ID) bool {
			return !slices.ContainsFunc(claims[id], func(c claim) bool { return c.Until != 0 && !slices.Contains(first[id], c) })
		})
		if err := l.CheckNotForked(ctx); err != nil || !unchecked || time.Since(began) >= limit {
			return err
		}
		select {
		case <-time.After(awaitEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// checkFork compares a leader's log with the end of the shipped one, at which the cursor is. newest is
// the piece with that end, and has no name if it was pruned.
func (s *Shipper) checkFork(ctx context.Context, l *Leader, c *cursor, newest *piece, target claim) (err error) {
	forked := false
	switch previous, _ := l.ReadCommitted(min(c.index, target.Index), 0, 0); {
	case l.Confirm == nil, c.index == 0, recovered(c.term, l.Term):
	case c.term > l.Term, c.index > target.Index: // usually a later leader has shipped that
		forked = l.Confirm(ctx) == nil
	case previous.Index == c.index && previous.Term != c.term:
		forked = true
	case newest.name != "":
		forked, err = s.differs(ctx, l, newest)
	}
	if !forked {
		return err
	}
	err = fmt.Errorf("%w: shard %d has entry %d in term %d, and the location another history up to entry %d in term %d",
		ErrForked, l.Shard, target.Index, l.Term, c.index, c.term)
	if recovered(l.Term, c.term) { // a forced recovery has discarded this group, and its successor must go on
		return err
	}
	if s.Forked != nil {
		var name uint64
		if s.putMark(ctx) != nil { // then forkedObject cannot be written either, and every later leader finds this fork again
			name = ^uint64(s.log.Incarnation)
		}
		if failed := s.Forked(l.Shard, name); failed != nil {
			return errors.Join(err, failed)
		}
	}
	return errors.Join(err, s.log.put(ctx, s.log.prefix()+forkedObject, []byte("{}")))
}

// differs compares the entries of a piece with those that a leader still has. Two histories can have equal terms.
func (s *Shipper) differs(ctx context.Context, l *Leader, p *piece) (bool, error) {
	_, own := l.ReadCommitted(p.first-1, p.last, 2*pieceSize)
	if len(own) == 0 {
		return false, nil
	}
	shipped, err := s.log.read(ctx, p)
	if errors.Is(err, ErrDamaged) || errors.Is(err, object.ErrCorrupt) || errors.Is(err, object.ErrNotFound) { // that must not stop shipping
		return false, nil
	} else if err != nil {
		return false, err
	}
	for _, e := range own {
		if x := shipped[e.Index-shipped[0].Index]; x.Term != e.Term || !bytes.Equal(x.Data, e.Data) {
			return true, nil
		}
	}
	return false, nil
}
