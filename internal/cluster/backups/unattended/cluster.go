package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/tiering/object"
)

// An empty node first runs like any other, so that it joins its cluster as soon as it finds one. Meanwhile its Gate
// keeps all nodes from founding a new one. Only when every node has answered that it is empty does the location
// count. For a restore, the node then closes, marks its directory (restore.MarkDue), and calls Start.Cluster.

var (
	// ErrRestart is Gate.Run's request to close the node and open it again.
	ErrRestart = errors.New("the node must be opened again")

	// ErrRestore is an ErrRestart with a restore in between.
	ErrRestore = fmt.Errorf("%w: all nodes are empty, and are to be restored", ErrRestart)
)

const (
	askEvery = 250 * time.Millisecond

	// refusalDelay keeps a node that refuses to start visible until the others have come to the same result.
	refusalDelay = 2 * time.Second
)

// Gate decides for an empty node whether a new cluster may be founded.
type Gate struct {
	Start
	// Shared returns an error if the nodes do not share a directory. Each would then decide differently.
	Shared func(context.Context) error

	open atomic.Bool
}

// Holds implements member.Options.Hold.
func (g *Gate) Holds() bool { return g.Decides() && !g.open.Load() }

// Run returns nil once the node has data, may found a cluster, or ctx has ended. After an error the node must close.
func (g *Gate) Run(ctx context.Context, host *member.Host, peers []string) error {
	defer g.report("")
	others := slices.DeleteFunc(slices.Clone(peers), func(address string) bool { return address == host.Address() })
	joining := false
	for ; g.Holds() && host.Empty() && ctx.Err() == nil; timing.Sleep(ctx, askEvery) {
		withData, absent := g.survey(host.Client().Ask(ctx, others))
		if withData != "" && !joining && g.RestoreFrom != "" && !g.has(restore.StateFile) {
			g.Logger.Warn("not restoring, because another node has data; joining its cluster. If most nodes have lost their disks, "+
				`run "parley cluster recover --all", which compares that data with the backups`, "node", withData)
		}
		joining = joining || withData != ""
		if withData != "" || absent {
			g.report("")
			continue
		}
		restores, err := g.firstStart(ctx, g.checkShards)
		if g.InDirectory() && !isMissing(g.Location) {
			err = cmp.Or(g.Shared(ctx), err)
		}
		switch {
		case ctx.Err() != nil || !host.Empty():
		case errors.Is(err, object.ErrUnavailable):
			g.reportUnreachable(err)
			timing.Sleep(ctx, retryMin)
		case err != nil:
			timing.Sleep(ctx, refusalDelay)
			return err
		case restores:
			return ErrRestore
		case joining: // it no longer takes part in a founding
			return ErrRestart
		default:
			g.logNew()
			g.open.Store(true)
		}
	}
	return nil
}

// survey returns a node that has data, and whether any is absent.
func (*Gate) survey(answers []peer.Answer) (withData string, absent bool) {
	for _, a := range answers {
		if a.Err != nil || a.Status.Self != a.Address {
			absent = true
		} else if !a.Status.Empty {
			withData = a.Address
		}
	}
	return withData, absent
}

// checkShards fails if the restore of a cluster could not begin.
func (s *Start) checkShards(ctx context.Context, from object.Store) error {
	err := restore.Check(ctx, &restore.Config{From: from, To: s.RestoreTo, AllowIncomplete: s.RestoreAllowIncomplete})
	if _, incomplete := errors.AsType[*shardlog.IncompleteError](err); incomplete {
		return fmt.Errorf("%w; set --restore-to to that, or set --restore-allow-incomplete to restore each shard as far as its log goes", err)
	}
	return err
}

// Cluster continues the restore in a node's directory until it is complete, or turns out not to be wanted. c needs
// only what describes the node.
func (s *Start) Cluster(ctx context.Context, c restore.Config) error {
	c.Data, c.Logger, c.To, c.AllowIncomplete = s.Data, s.Logger, s.RestoreTo, s.RestoreAllowIncomplete
	c.Progress = func(step string, done, total int64) {
		if waiting, ok := strings.CutPrefix(step, "waiting for "); ok {
			s.report("the restore is waiting for other nodes", "nodes", waiting)
		} else {
			s.report(step, "bytes", done, "of", total)
		}
	}
	for pause := time.Duration(0); ; {
		if wanted, err := s.stillWanted(ctx); err != nil || !wanted {
			return err
		}
		s.report("restoring from the backup location")
		began := time.Now()
		var done *restore.Result
		err := s.withSource(func(from object.Store) (err error) {
			c.From = from
			done, err = restore.Attempt(ctx, c, s.RestoreFrom)
			return err
		})
		if time.Since(began) > time.Minute {
			pause = 0
		}
		switch {
		case err == nil:
			s.logRestored(done.Backup, done.Until, done.Revocations, done.NotKept)
			s.Logger.Info("the restored log: " + done.DescribeEnd())
			return nil
		case errors.Is(err, restore.ErrDataExists):
			s.Logger.Warn("not restoring; joining the existing cluster", "cause", err)
			return restore.Abandon(s.Data)
		case !s.retryAfter(ctx, &pause, err):
			return ctx.Err()
		}
	}
}

// stillWanted abandons a restore without a plan if the settings or the location no longer call for it. The node then
// starts as an empty one, and its Gate decides again.
func (s *Start) stillWanted(ctx context.Context) (bool, error) {
	phase, err := restore.PhaseOf(s.Data)
	switch {
	case err != nil || phase == restore.None:
		return false, err
	case phase == restore.Planned && s.RestoreFrom == "":
		return false, fmt.Errorf("%s has part of a restore; set --restore-from again, or empty the data directories of all nodes", s.Data)
	case phase != restore.Due:
		return true, nil
	}
	if restores, _ := s.firstStart(ctx, s.checkShards); restores { // the Gate reports an error
		return true, nil
	}
	return false, errors.Join(restore.Abandon(s.Data), ctx.Err())
}
