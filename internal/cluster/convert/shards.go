package convert

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
)

// refound makes this node the only member of every restored shard. It invites nobody, because the
// placement controller does. Removing the marker commits it.
func (c *Config) refound(ctx context.Context) (*Result, error) {
	if _, err := os.Stat(filepath.Join(c.Data, engine.RestoringFile)); err == nil {
		return nil, engine.ErrRestoring
	}
	ids, err := member.Stores(c.Data)
	cluster, idErr := replica.NewID(rand.Reader)
	if err := errors.Join(err, idErr); err != nil {
		return nil, err
	}
	if err := c.copyStores(ctx); err != nil {
		return nil, err
	}
	next, partitions := shard.Meta, 1
	for _, id := range ids {
		c.Progress(fmt.Sprint("converting shard ", id), 0, 0)
		dir := member.Dir(c.Data, id)
		e, err := c.open(dir, true)
		if err != nil {
			return nil, err
		}
		if own := engine.Owned(e); own.From == next {
			next, partitions = own.To, e.Partitions()
		}
		if err := errors.Join(c.checkArchive(ctx, e), c.checkRecords(ctx, e)); err != nil {
			return nil, errors.Join(err, e.Close())
		}
		if err := replica.Refound(vfs.Default, dir, e, cluster, c.Addresses[0], rand.Reader); err != nil {
			return nil, err
		}
	}
	if int(next) < partitions {
		return nil, fmt.Errorf("%s lacks shard %d; restore the backup again", c.Data, next)
	}
	id, err := replica.ReadID(vfs.Default, c.Data)
	if err == nil {
		err = errors.Join(os.Remove(filepath.Join(c.Data, datadir.RestoredShardsFile)), durable.SyncDir(vfs.Default, c.Data))
	}
	if err != nil {
		return nil, err
	}
	return &Result{Cluster: cluster.String(), Member: id.String(), Address: c.Addresses[0], Invited: []string{}}, nil
}

// checkRecords is checkMedia for the attachment records in a shard's store.
func (c *Config) checkRecords(ctx context.Context, e *engine.Engine) (err error) {
	records := filepath.Join(c.Data, "media.tmp")
	defer func() { err = errors.Join(err, os.RemoveAll(records)) }()
	if err := errors.Join(os.RemoveAll(records), media.Export(valuestore.ReaderOf(e), vfs.Default, records)); err != nil {
		return err
	}
	attachments, err := media.NewConversion(vfs.Default, records, c.Media)
	if err != nil {
		return err
	}
	// There is nothing to copy, but this fails if there are attachments and no store.
	return errors.Join(attachments.Copy(ctx, nil), c.checkMedia(ctx, records))
}
