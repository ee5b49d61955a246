package unattended

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/tiering/object"
)

const (
	// clockSlack is how long after a restore the original may still have written, and how recent a write calls for a watch.
	clockSlack = time.Minute

	// watchFor is more than two rounds of a store that ships its log.
	watchFor = 5 * time.Second

	// walPieces, with an incarnation, precedes the shipped log of a standalone server; see package backup.
	walPieces = "log/%016x/"
)

// former is the store that had the location before this one. It is stored there, because any node of a cluster may prune.
type former struct {
	Incarnation parley.Incarnation `json:"incarnation"` // 0 if there was none
	Wrote       time.Time          `json:"wrote"`       // last, by the location's clock
	Outlived    bool               `json:"outlived"`    // it has written since this store began
}

func (k *Keeper) formerObject() string {
	return fmt.Sprintf("%s%016x", formerObjects, uint64(k.Incarnation()))
}

// clockAhead returns by how much the location's clock is ahead of the server's.
func clockAhead(ctx context.Context, s object.Store) (time.Duration, error) {
	now := time.Now()
	if err := putJSON(ctx, s, clockObject, now); err != nil {
		return 0, err
	}
	info, err := s.Stat(ctx, clockObject)
	return info.Time.Sub(now), err
}

// lastWrite returns when a store last added to its shipped log, or the zero time.
func lastWrite(ctx context.Context, s object.Store, of parley.Incarnation) (last time.Time, err error) {
	for _, prefix := range []string{shardlog.Log{Incarnation: of}.Marks(), fmt.Sprintf(walPieces, uint64(of))} {
		for info, err := range s.List(ctx, prefix) {
			if err != nil {
				return last, err
			}
			if info.Time.After(last) {
				last = info.Time
			}
		}
	}
	return last, nil
}

// checkStopped returns errForeign if another store has written to the location since this one began. The clocks cannot
// tell one that runs from one that died just before the restore, so after a recent write it watches for another.
func (k *Keeper) checkStopped(ctx context.Context, other parley.Incarnation) error {
	if k.former.Incarnation != other || !k.former.Outlived {
		ahead, err := clockAhead(ctx, k.Store)
		if err != nil {
			return err
		}
		wrote, err := lastWrite(ctx, k.Store, other)
		if err != nil {
			return err
		}
		began, err := engine.IncarnationBegan(vfs.Default, k.Data)
		if err != nil { // a node of a cluster need not have that file
			began = k.started
		}
		outlived := wrote.Add(-ahead).After(began.Add(clockSlack))
		if !outlived && time.Since(wrote.Add(-ahead)) < clockSlack {
			if !timing.Sleep(ctx, watchFor) {
				return ctx.Err()
			}
			again, err := lastWrite(ctx, k.Store, other)
			if err != nil {
				return err
			}
			outlived = again.After(wrote)
		}
		found := former{other, wrote, outlived}
		if err := putJSON(ctx, k.Store, k.formerObject(), found); err != nil {
			return err
		}
		k.former = found
	}
	if !k.former.Outlived {
		return nil
	}
	return fmt.Errorf(`%w; the store from which this one was restored or copied has written there since. Choose another location, `+
		`or stop that store and take the location over with "parley backup create --new"`, errForeign)
}

// checkPrunable fails if the location may have messages that this store lacks.
func (k *Keeper) checkPrunable(ctx context.Context) error {
	if k.Damaged != nil && k.Damaged() {
		return errors.New("a data file is corrupt, and an old backup may have the only good copy; " +
			`repair the file, or accept the loss and run "parley backup prune"`)
	}
	var f former
	if err := getJSON(ctx, k.Store, k.formerObject(), &f); err != nil {
		return fmt.Errorf("read %s: %w", k.formerObject(), err)
	}
	if f.Incarnation != 0 && !f.Outlived { // otherwise the operator has taken the location over
		wrote, err := lastWrite(ctx, k.Store, f.Incarnation)
		if err != nil {
			return err
		}
		if wrote.After(f.Wrote) {
			return fmt.Errorf("the store from which this one was restored or copied still wrote to --backup-location at %s; "+
				"give one of them another location, and then delete the object %s there", wrote.Format(time.RFC3339), k.formerObject())
		}
	}
	return shardlog.Log{Store: k.Store, Incarnation: k.Incarnation()}.CheckNotForked(ctx)
}
