package shipping

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/shardlog"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/tiering/object"
)

const (
	shipEvery     = 2 * time.Second
	shipRoundMax  = time.Minute // the next round continues
	shipWarnEvery = time.Minute
)

// Log uploads the logs of the shards that a node leads.
type Log struct {
	location object.Store
	stores   *term.Stores
	logger   *slog.Logger

	shipper  atomic.Pointer[shardlog.Shipper]
	sent     atomic.Int64 // when the last complete round began, in microseconds
	failures atomic.Uint64
}

// NewLog returns a Log for a backup location.
func NewLog(location object.Store, stores *term.Stores, logger *slog.Logger) *Log {
	l := &Log{location: location, stores: stores, logger: logger}
	l.sent.Store(time.Now().UnixMicro()) // so that the alert also fires if no round ever succeeds
	return l
}

// Notes returns the source of the log's metrics.
func (l *Log) Notes() backup.LogNotes {
	n := backup.LogNotes{Sent: time.UnixMicro(l.sent.Load()), Failures: l.failures.Load()}
	if s := l.shipper.Load(); s != nil {
		n.Gaps = s.Gaps()
	}
	return n
}

// Run ships at an interval until stop ends, and then once more. An interval of 0 means 2 seconds.
func (l *Log) Run(stop context.Context, every time.Duration) {
	finishAfter(stop, func(ctx context.Context) {
		tick := time.NewTicker(cmp.Or(every, shipEvery))
		defer tick.Stop()
		for last, warned := false, (time.Time{}); !last; {
			select {
			case <-stop.Done():
				last = true
			case <-tick.C:
			}
			err := l.shipOnce(ctx)
			if err == nil || time.Since(warned) < shipWarnEvery && !last {
				continue
			}
			warned = time.Now()
			if errors.Is(err, shardlog.ErrNotBegun) {
				l.logger.Warn(`the log is not shipped yet; run "parley backup create" with this node's --backup-location`)
			} else {
				l.logger.Warn("cannot ship the log to --backup-location; retrying", "err", err)
			}
		}
	})
}

func (l *Log) shipOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shipRoundMax)
	defer cancel()
	now := time.Now()
	var leaders []shardlog.Leader
	for _, s := range l.stores.All() {
		t := s.Term()
		if t == nil {
			continue
		}
		if l.shipper.Load() == nil {
			shipper := shardlog.NewShipper(shardlog.Log{Store: l.location, Incarnation: engine.StoredIncarnation(s.Engine())}, l.logger)
			shipper.Now = time.Now
			l.shipper.Store(shipper)
		}
		notices := func(since time.Time) ([]string, error) {
			info, err := RevocationsOf(since, s)
			return info.Names, err
		}
		leaders = append(leaders, shardlog.Leader{Source: t.Log(), Shard: s.ID, Term: t.Number, Born: bornAt(s), Notices: notices})
	}
	var err error
	if len(leaders) > 0 {
		err = l.shipper.Load().Round(ctx, now, leaders)
	}
	if err == nil {
		l.sent.Store(now.UnixMicro())
	} else if !errors.Is(err, shardlog.ErrNotBegun) {
		l.failures.Add(1)
	}
	return err
}

// bornAt returns the entry of the split that made a shard, or 0.
func bornAt(s *term.Store) uint64 {
	for _, split := range engine.Splits(s.Engine()) {
		if split.At == s.ID {
			return split.Index
		}
	}
	return 0
}
