package shipping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// A node that stops cannot leave the end of a log to the next leader, which may be stopping too, or
// may never be elected. Only leaders acknowledge, so every acknowledged entry is shipped if each node
// ships the last term that it has led, once it can acknowledge nothing more.

const (
	endWithin     = 10 * time.Second
	noteWithin    = 3 * time.Second
	endRetryAfter = 250 * time.Millisecond
)

// NoteRunning withdraws the note of the node's last stop. It returns when that is done, or ctx ends.
func (l *Log) NoteRunning(stop context.Context, address string) {
	finishAfter(stop, func(context.Context) {
		for pause := endRetryAfter; ; pause = min(2*pause, shipEvery) {
			if log, ok := l.shardLog(); (ok && log.Note(stop, address, nil) == nil) || !timing.Sleep(stop, pause) {
				return
			}
		}
	})
}

// shardLog reports false while the node has no store, and so does not know its cluster's incarnation.
func (l *Log) shardLog() (log shardlog.Log, ok bool) {
	for _, s := range l.stores.All() {
		if s.Use(func(*chat.Service) {
			log = shardlog.Log{Store: l.location, Incarnation: engine.StoredIncarnation(s.Engine())}
		}) {
			return log, true
		}
	}
	return log, false
}

// CloseHost closes a node's host. It ships the end of the log after the groups have stopped and before the
// stores close. It returns an error if that fails, so that the exit status warns whoever would discard the disks.
// A limit of 0 means 10 seconds.
func (l *Log) CloseHost(h *member.Host, limit time.Duration) error {
	groups := make(map[shard.ID]*replica.Group)
	for _, m := range h.Members() {
		if g := m.Group(); g != nil {
			groups[m.Shard()] = g
		}
	}
	log, hasStore := l.shardLog()
	release := l.stores.KeepOpen()
	closed := make(chan error, 1)
	go func() { closed <- h.Close() }()

	limit = cmp.Or(limit, endWithin)
	var shipped []shardlog.Leader // valid only without an error
	err := within(limit, func(ctx context.Context) (err error) {
		for _, g := range groups {
			<-g.Done()
		}
		shipped, err = l.shipEnd(ctx)
		return err
	})
	release()
	if err == nil && len(shipped) > 0 {
		err = l.confirmEnd(log, shipped, limit/2)
	}
	closeErr := <-closed
	switch {
	case errors.Is(err, shardlog.ErrGap):
		return errors.Join(closeErr, fmt.Errorf("a restore would lack acknowledged messages; "+
			"keep the data directories until the cluster has made another backup: %w", err))
	case errors.Is(err, shardlog.ErrNotBegun) && l.Scheduled:
		return errors.Join(closeErr, errors.New("cannot ship the end of the log to --backup-location, which has no backup of this cluster yet; "+
			"keep the data directories until the cluster has made its first scheduled backup"))
	case errors.Is(err, shardlog.ErrNotBegun):
		l.logger.Warn(notBegunWarning)
	case err != nil:
		return errors.Join(closeErr, fmt.Errorf("cannot ship the end of the log to --backup-location, so a restore may lack "+
			"acknowledged messages; keep the data directories until the cluster has run again with access to the location: %w", err))
	case hasStore && closeErr == nil:
		l.noteStop(log, h.Address(), groups)
	}
	return closeErr
}

// within returns after a limit even if f does not: an upload to a directory that hangs ignores its context.
func within(limit time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	select {
	case err := <-done:
		return err
	case <-time.After(limit + endRetryAfter):
		return fmt.Errorf("no answer within %v", limit)
	}
}

// noteStop records what the voters among some closed groups had.
func (l *Log) noteStop(log shardlog.Log, address string, groups map[shard.ID]*replica.Group) {
	stopped := make(map[shard.ID]shardlog.StoppedReplica)
	for id, g := range groups {
		h, suspect := g.Final()
		if h.Members == nil || suspect {
			continue
		}
		r := shardlog.StoppedReplica{Address: address, At: time.Now(), LastIndex: h.Last.Index, LastTerm: h.Last.Term, Version: h.Members.Version}
		for _, m := range h.Members.Members {
			if !m.Learner {
				r.Voters = append(r.Voters, m.Address)
			}
		}
		if slices.ContainsFunc(h.Members.Members, func(m replica.Member) bool { return m.ID == h.ID && !m.Learner }) {
			stopped[id] = r
		}
	}
	err := within(noteWithin, func(ctx context.Context) error {
		for {
			err := log.Note(ctx, address, stopped)
			if err == nil || errors.Is(err, shardlog.ErrNotBegun) || !timing.Sleep(ctx, endRetryAfter) {
				return err
			}
		}
	})
	if err != nil && !errors.Is(err, shardlog.ErrNotBegun) {
		l.logger.Warn("cannot record this stop at --backup-location, so a restore may report the log as incomplete", "err", err)
	}
}

// readOwnBackup returns shardlog.ErrNotBegun unless the location's newest backup is of the log's incarnation.
// A log begins with the first upload of a backup, but cannot be restored until that has its manifest.
func readOwnBackup(ctx context.Context, log shardlog.Log) (*backup.Backup, error) {
	b, err := backup.Read(ctx, log.Store, "")
	if errors.Is(err, backup.ErrNone) || (err == nil && b.Incarnation != log.Incarnation) {
		return nil, shardlog.ErrNotBegun
	}
	return b, err
}

// confirmEnd returns shardlog.ErrGap if a restore would not reach what was shipped. It lists the log since the
// latest backup, which can take too long in a healthy cluster, so it only warns if it cannot tell.
func (l *Log) confirmEnd(log shardlog.Log, shipped []shardlog.Leader, limit time.Duration) error {
	err := within(limit, func(ctx context.Context) error {
		b, err := readOwnBackup(ctx, log)
		if err != nil {
			return err
		}
		_, bases := restore.ShippedLog(log.Store, b)
		return log.CheckReaches(ctx, bases, shipped)
	})
	switch {
	case errors.Is(err, shardlog.ErrGap):
		return err
	case err != nil:
		l.logger.Warn(`cannot check the shipped log for gaps; keep the data directories until "parley backup verify" has passed`, "err", err)
	default:
		l.logger.Info("shipped the end of the log", "shards", len(shipped))
	}
	return nil
}

// shipEnd retries until ctx ends. It uses a new shipper, which asks the location what later leaders have shipped.
func (l *Log) shipEnd(ctx context.Context) ([]shardlog.Leader, error) {
	var shipper *shardlog.Shipper
	var log shardlog.Log
	var leaders []shardlog.Leader
	for _, s := range l.stores.All() {
		t := s.LastTerm()
		if t == nil {
			continue
		}
		if shipper == nil {
			shipper = l.newShipper(s)
			log = shardlog.Log{Store: l.location, Incarnation: engine.StoredIncarnation(s.Engine())}
		}
		leader := leaderOf(s, t)
		leader.Last, leader.Ended = t.End()
		leaders = append(leaders, leader)
	}
	if len(leaders) == 0 {
		return nil, nil
	}
	for {
		err := shipper.Round(ctx, time.Now(), leaders)
		if err == nil && l.Scheduled {
			_, err = readOwnBackup(ctx, log)
		}
		if err == nil || errors.Is(err, shardlog.ErrNotBegun) || errors.Is(err, shardlog.ErrForked) || !timing.Sleep(ctx, endRetryAfter) {
			return leaders, err
		}
	}
}
