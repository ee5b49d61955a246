package shipping

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

const (
	shipEvery     = 2 * time.Second
	shipRoundMax  = time.Minute // the next round continues
	shipWarnEvery = time.Minute
)

const notBegunWarning = `the log is not shipped yet; run "parley backup create" with this node's --backup-location`

// Log uploads the logs of the shards that a node leads.
type Log struct {
	// Forked is shardlog.Shipper.Forked. Set it before Run.
	Forked func(id shard.ID, name uint64) error
	// Scheduled says that the cluster makes its backups itself. Set it before Run.
	Scheduled bool

	location object.Store
	stores   *term.Stores
	logger   *slog.Logger

	shipper  atomic.Pointer[shardlog.Shipper]
	sent     atomic.Int64 // when the last complete round began, in microseconds
	failures atomic.Uint64
	attempts Attempts
	forked   atomic.Bool // a round has failed with shardlog.ErrForked, and none has succeeded since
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

// Stopped says why nothing is shipped until an operator acts, or returns "". The Log may be nil.
func (l *Log) Stopped() string {
	if l == nil || !l.forked.Load() {
		return ""
	}
	return "backups have stopped, because --backup-location has changes that the cluster lacks; see docs/operate/rollbacks.md"
}

// Failure describes a lasting failure to ship, or returns "". The Log may be nil.
func (l *Log) Failure() string {
	if l == nil || l.forked.Load() {
		return ""
	}
	return l.attempts.Failure("log shipping")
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
			if err == nil || (time.Since(warned) < shipWarnEvery && !last) {
				continue
			}
			warned = time.Now()
			if errors.Is(err, shardlog.ErrNotBegun) && l.Scheduled {
				l.logger.Warn("the log is not shipped until the first scheduled backup is complete")
			} else if errors.Is(err, shardlog.ErrNotBegun) {
				l.logger.Warn(notBegunWarning)
			} else if errors.Is(err, shardlog.ErrForked) {
				l.logger.Error("the log is not shipped; see docs/operate/rollbacks.md", "err", err)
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
			shipper := l.newShipper(s)
			shipper.Now, shipper.Forked = time.Now, l.Forked
			l.shipper.Store(shipper)
		}
		leaders = append(leaders, leaderOf(s, t.Term))
	}
	var err error
	if len(leaders) > 0 {
		l.attempts.Begin()
		err = l.shipper.Load().Round(ctx, now, leaders)
	}
	if errors.Is(err, shardlog.ErrNotBegun) { // package unattended reports a missing backup
		l.attempts.End(nil)
	} else {
		l.attempts.End(err)
	}
	if err == nil {
		l.sent.Store(now.UnixMicro())
	} else if !errors.Is(err, shardlog.ErrNotBegun) {
		l.failures.Add(1)
	}
	if err == nil || errors.Is(err, shardlog.ErrForked) {
		l.forked.Store(err != nil)
	}
	return err
}

func (l *Log) newShipper(s *term.Store) *shardlog.Shipper {
	return shardlog.NewShipper(shardlog.Log{Store: l.location, Incarnation: engine.StoredIncarnation(s.Engine())}, l.logger)
}

func leaderOf(s *term.Store, t *replica.Term) shardlog.Leader {
	notices := func(since time.Time) ([]string, error) {
		info, err := RevocationsOf(since, s)
		return info.Names, err
	}
	return shardlog.Leader{Source: t.Log(), Shard: s.ID, Term: t.Number, Born: bornAt(s), Confirm: t.Wait, Notices: notices}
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
