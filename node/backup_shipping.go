package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/shardlog"
)

const (
	shipEvery     = 2 * time.Second
	shipRoundMax  = time.Minute // the next round continues
	shipWarnEvery = time.Minute
)

// nodeBackups is what a node does with ReplicaConfig.Backups.
type nodeBackups struct {
	uploader *backup.Uploader // nil without a location
	shipper  atomic.Pointer[shardlog.Shipper]
	sent     atomic.Int64 // when the last complete round began, in microseconds
	failures atomic.Uint64
}

func (b *nodeBackups) prepare(c *ReplicaConfig) {
	if c.Backups != nil {
		b.uploader = backup.NewUploader(c.Backups)
		b.sent.Store(time.Now().UnixMicro()) // so that the alert also fires if no round ever succeeds
	}
}

// backupNotes returns the source of the backup metrics.
func (r *Replica) backupNotes() backup.Notes {
	n, b := backup.ReadNotes(vfs.Default, r.config.Data), &r.backups
	if r.config.Backups != nil {
		n.Log = backup.LogNotes{Sent: time.UnixMicro(b.sent.Load()), Failures: b.failures.Load()}
	}
	if s := b.shipper.Load(); s != nil {
		n.Log.Gaps = s.Gaps()
	}
	return n
}

// shipLogs uploads the logs of the shards that this node leads until it closes, and then once more.
func (r *Replica) shipLogs() {
	if r.config.Backups == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	done := make(chan struct{})
	go func() { // a directory that hangs ignores ctx, and must not keep the node from stopping
		defer close(done)
		tick := time.NewTicker(cmp.Or(r.config.shipEvery, shipEvery))
		defer tick.Stop()
		for last, warned := false, (time.Time{}); !last; {
			select {
			case <-r.closing:
				last = true
			case <-tick.C:
			}
			err := r.shipOnce(ctx)
			if err == nil || time.Since(warned) < shipWarnEvery && !last {
				continue
			}
			if warned = time.Now(); errors.Is(err, shardlog.ErrNotBegun) {
				r.config.Logger.Warn(`the log is not shipped yet; run "parley backup create" with this node's --backup-location`)
			} else {
				r.config.Logger.Warn("cannot ship the log to --backup-location; retrying", "err", err)
			}
		}
	}()
	<-r.closing
	select {
	case <-done:
	case <-time.After(uploadAtStopWithin):
	}
}

func (r *Replica) shipOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shipRoundMax)
	defer cancel()
	now, b := time.Now(), &r.backups
	var leaders []shardlog.Leader
	for _, s := range r.openStores() {
		t := s.term.Load()
		if t == nil {
			continue
		}
		if b.shipper.Load() == nil {
			shipper := shardlog.NewShipper(shardlog.Log{Store: r.config.Backups, Incarnation: engine.StoredIncarnation(s.Engine())}, r.config.Logger)
			shipper.Now = time.Now
			b.shipper.Store(shipper)
		}
		leaders = append(leaders, shardlog.Leader{Source: t.Log(), Shard: s.id, Term: t.Number, Born: bornAt(s), Notices: func(since time.Time) ([]string, error) {
			info, err := revocationsOf(since, s)
			return info.Names, err
		}})
	}
	var err error
	if len(leaders) > 0 {
		err = b.shipper.Load().Round(ctx, now, leaders)
	}
	if err == nil {
		b.sent.Store(now.UnixMicro())
	} else if !errors.Is(err, shardlog.ErrNotBegun) {
		b.failures.Add(1)
	}
	return err
}

// bornAt returns the entry of the split that made a shard, or 0.
func bornAt(s *replicaStore) uint64 {
	for _, split := range engine.Splits(s.Engine()) {
		if split.At == s.id {
			return split.Index
		}
	}
	return 0
}
