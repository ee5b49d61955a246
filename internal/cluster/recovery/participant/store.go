package participant

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// Store implements member.Recovery.
type Store struct {
	Data    string
	Backups object.Store // the node's backup location; may be nil
	Options restore.Options
	Keys    encrypted.Keys // for other locations
}

// Prepare implements member.Recovery.
func (Store) Prepare(e *engine.Engine, o *peer.Refound) (b member.Beginning, err error) {
	// A home may have lost partitions of its users. A user without a set syncs with all shards.
	b.Dropped, b.Commands = []string{valuestore.PartitionSetsPrefix}, chat.EpochCommands(e, o.Incarnation)
	if o.From == shard.Meta && o.APIKeys != nil {
		b.Values, err = revokeKeysExcept(e, o.APIKeys)
	}
	return b, err
}

// configuredLocation stands for Store.Backups in an order.
const configuredLocation = "the nodes' --backup-location"

// Location implements member.Recovery.
func (r Store) Location() string {
	if r.Backups != nil {
		return configuredLocation
	}
	return member.ReadBackupLocation(r.Data).URL
}

// withLocation opens a backup location for f. One that the operator names must hold a backup of the store.
func (r Store) withLocation(ctx context.Context, location string, store parley.Incarnation, f func(object.Store) error) error {
	if location == configuredLocation && r.Backups != nil {
		if empty, err := backup.IsEmpty(ctx, r.Backups); err != nil {
			return err
		} else if empty { // a directory that is not mounted looks the same
			return peer.ErrEmptyLocation
		}
		return f(r.Backups)
	}
	if dir := strings.TrimPrefix(location, "file://"); !strings.Contains(dir, "://") {
		if _, err := os.Stat(dir); err != nil { // opening would create it
			return err
		}
	}
	s, err := object.Open(location)
	if err != nil {
		return err
	}
	s = r.Keys.Wrap(s, r.Data)
	b, err := backup.Read(ctx, s, "")
	if err == nil && b.Incarnation != store {
		err = fmt.Errorf("the latest backup there (%s) belongs to another store", b.ID)
	}
	if err == nil {
		err = f(s)
	}
	return errors.Join(err, s.Close())
}

// Revocations implements member.Recovery.
func (r Store) Revocations(ctx context.Context, o *peer.Revocations) (names []string, err error) {
	since := fmt.Sprintf("%016d", max(o.Since.UnixMicro(), 0))
	err = r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		for _, prefix := range []string{valuestore.ErasurePrefix, revocation.Prefix, shipping.RevokedKeyObjects} {
			for info, err := range s.List(ctx, prefix) {
				if err != nil {
					return err
				}
				if prefix == shipping.RevokedKeyObjects || path.Base(info.Name) >= since { // the others start with their time
					names = append(names, info.Name)
				}
			}
		}
		return nil
	})
	return names, err
}

// Restorable implements member.Recovery.
func (r Store) Restorable(ctx context.Context, o *peer.Restore) (found []peer.Survivor, err error) {
	err = r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		b, err := backup.Read(ctx, s, "")
		if errors.Is(err, backup.ErrNone) || (err == nil && b.Incarnation != o.Store) { // the cluster has made no backup there yet
			return nil
		} else if err != nil {
			return err
		}
		if len(b.Shards) == 0 { // it has a single store, and does not say of how many partitions
			if o.From == shard.Meta && b.Member != "" {
				found = append(found, peer.Survivor{Newest: notAfter(b.Newest, b.Time)})
			}
			return nil
		}
		log, bases := restore.ShippedLog(s, b)
		fork := log.CheckNotForked(ctx)
		if fork != nil && !errors.Is(fork, shardlog.ErrForked) {
			return fork
		}
		targets, err := log.Plan(ctx, slices.DeleteFunc(bases, func(b shardlog.Base) bool { return !b.Has(o.From) }), time.Time{})
		for _, t := range targets {
			x := peer.Survivor{Range: t.Range, Newest: t.Until, Forked: fork != nil}
			x.Last.Index, x.Last.Term = t.Last, t.Term
			if t.Last == 0 {
				x.Newest = notAfter(t.Until, b.Time)
			}
			if t.Gap {
				x.Detail = "later entries were shipped after a gap, and cannot be restored"
			}
			if t.Range == o.Range {
				found = append(found, x)
			} else if t.From == o.From && t.To < o.To {
				return cmp.Or(fork, peer.ErrMissedSplit) // after a fork, the split may be of the other history
			}
		}
		return err
	})
	return found, err
}

// notAfter limits a backup's newest timestamp to when it was made, so that a wrong clock does not make it the newest source.
func notAfter(newest, made time.Time) time.Time {
	if newest.After(made) {
		return made
	}
	return newest
}

// Restore implements member.Recovery.
func (r Store) Restore(ctx context.Context, o *peer.Restore, dir string) error {
	return r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		_, err := restore.Shard(ctx, s, o.Store, o.Range, dir, r.Options)
		return err
	})
}
