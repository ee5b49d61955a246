package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/shardlog"
	"github.com/parleychat/parley/tiering/object"
)

// configuredLocation stands for ReplicaConfig.Backups in an order.
const configuredLocation = "the nodes' --backup-location"

// Location implements member.Recovery.
func (r storeRecovery) Location() string {
	if r.config.Backups != nil {
		return configuredLocation
	}
	return member.ReadBackupLocation(r.config.Data).URL
}

// withLocation opens a backup location for f. One that the operator names must hold a backup of the store.
func (r storeRecovery) withLocation(ctx context.Context, location string, store parley.Incarnation, f func(object.Store) error) error {
	if location == configuredLocation && r.config.Backups != nil {
		return f(r.config.Backups)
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
	b, err := backup.Read(ctx, s, "")
	if err == nil && b.Incarnation != store {
		err = fmt.Errorf("the latest backup there (%s) belongs to another store", b.ID)
	}
	if err == nil {
		err = f(s)
	}
	return errors.Join(err, s.Close())
}

// revokedKeyObjects precedes the ID of a revoked API key in the name of a backup object.
const revokedKeyObjects = "revoked/"

// Revocations implements member.Recovery.
func (r storeRecovery) Revocations(ctx context.Context, o *peer.Revocations) (names []string, err error) {
	since := fmt.Sprintf("%016d", max(o.Since.UnixMicro(), 0))
	err = r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		for _, prefix := range []string{erasurePrefix, revocation.Prefix, revokedKeyObjects} {
			for info, err := range s.List(ctx, prefix) {
				if err != nil {
					return err
				}
				if prefix == revokedKeyObjects || path.Base(info.Name) >= since { // the others start with their time
					names = append(names, info.Name)
				}
			}
		}
		return nil
	})
	return names, err
}

// Restorable implements member.Recovery.
func (r storeRecovery) Restorable(ctx context.Context, o *peer.Restore) (found []peer.Survivor, err error) {
	err = r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		b, err := backup.Read(ctx, s, "")
		if err != nil {
			return err
		}
		log, bases := shippedLog(s, b)
		targets, err := log.Plan(ctx, slices.DeleteFunc(bases, func(b shardlog.Base) bool { return !b.Has(o.From) }), time.Time{})
		for _, t := range targets {
			x := peer.Survivor{Range: t.Range, Newest: t.Until}
			if x.Last.Index = t.Last; t.Range == o.Range {
				found = append(found, x)
			}
		}
		return err
	})
	return found, err
}

// Restore implements member.Recovery.
func (r storeRecovery) Restore(ctx context.Context, o *peer.Restore, dir string) error {
	return r.withLocation(ctx, o.Location, o.Store, func(s object.Store) error {
		_, err := restoreShard(ctx, s, o.Store, o.From, dir, Restored{Logger: r.config.Logger, Archive: r.config.Chat.Engine.Archive})
		return err
	})
}
