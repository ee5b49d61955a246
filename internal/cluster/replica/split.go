package replica

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
)

// A split makes the upper half of a group's partitions a new group, the child, with the same
// members and IDs. A member that made its child twice would vote twice, so it takes these steps,
// each of which is durable before the next:
//
//	write the child to splitting/ID/ ▶ create raft/child-ID ▶ rename splitting/ID/ ▶ narrow the store
//
// No snapshot replaces raft/, and a member that loses it has a new ID.

const (
	splittingDir = "splitting"     // holds the child while it is written
	discardedDir = "splitting.old" // the same while it is deleted
)

// PrepareSplit returns the error with which Split would be refused. Otherwise it flushes the
// head, so that Split has little to flush.
func (t *Term) PrepareSplit(ctx context.Context, at parley.PartitionID) error {
	err := t.await(ctx, func(done func(error)) {
		t.group.request(func() error { return t.checkSplit(at) }, done)
	})
	if err != nil {
		return err
	}
	return t.group.engine.Checkpoint(ctx)
}

// Split gives the partitions from at on to a new group. It returns when this member has made
// the child and narrowed its range, and succeeds if the range already ends there. After
// parley.NotAllowed nothing has changed. If ctx or the term ends first, the outcome is unknown.
func (t *Term) Split(ctx context.Context, at parley.PartitionID) error {
	return t.await(ctx, func(done func(error)) { t.StartSplit(at, done) })
}

func (t *Term) await(ctx context.Context, start func(done func(error))) error {
	result := make(chan error, 1)
	start(func(err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-t.done:
		return engine.ErrDeposed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// StartSplit is Split for callers that cannot wait. done must not wait, and may not be called
// if the group stops.
func (t *Term) StartSplit(at parley.PartitionID, done func(error)) {
	g, proposed := t.group, false
	finish := func(err error) {
		t.splitting.Store(false)
		done(err)
	}
	g.request(func() error {
		if err := t.checkSplit(at); err != nil || engine.Owned(g.engine).To == at {
			return err
		}
		t.splitting.Store(true)
		// The feeder finishes the split before it takes another step.
		err := g.replica.ProposeSplit(t.Number, at, func(err error) { g.feeder.add(step{then: func() { finish(err) }}) })
		proposed = err == nil
		if !proposed {
			t.splitting.Store(false)
		}
		return err
	}, func(err error) {
		if !proposed {
			done(err)
		}
	})
}

func (t *Term) checkSplit(at parley.PartitionID) error {
	g := t.group
	switch own := engine.Owned(g.engine); {
	case g.term != t:
		return ErrNotLeader
	case t.splitting.Load():
		return fmt.Errorf("%w: another split is in progress", parley.NotAllowed)
	case at == own.To:
		return nil
	case !own.Has(at) || at == own.From:
		return fmt.Errorf("%w: cannot split the partitions %v at %d", parley.NotAllowed, own, at)
	case g.opts.ChildDir == nil:
		return fmt.Errorf("%w: this member has no directory for other shards", parley.NotAllowed)
	case g.members.Version < t.membersProposed || g.members.voters() < len(g.members.Members):
		return fmt.Errorf("%w: cannot split a shard while its members change", parley.NotAllowed)
	}
	return nil
}

// splitRetry is the pause after a split has found the disk full.
const splitRetry = time.Second

// finishSplit is the step of the feeder that follows a split's entry. It reports false if it is
// to be repeated later.
func (g *Group) finishSplit(s engine.Split) bool {
	err := g.makeChild(s)
	if err == nil {
		err = g.replica.FinishSplit()
	}
	switch {
	case err == nil:
		g.opts.Logger.Info("shard was split", "partitions", engine.Owned(g.engine).String(), "child", s.At)
		g.do(g.publish)
	case !errors.Is(err, syscall.ENOSPC):
		g.stop(storeError(fmt.Errorf("split at partition %d: %w", s.At, err)))
	case g.opts.Manual:
		return false
	default:
		g.opts.Logger.Warn("not enough disk space to split the shard; retrying", "err", err)
		select {
		case <-time.After(splitRetry):
		case <-g.done:
		}
	}
	return true
}

func (g *Group) makeChild(s engine.Split) error {
	if g.opts.ChildDir == nil {
		return errors.New("this member has no directory for other shards")
	}
	fs, data := g.storage.fs, g.storage.data
	staged, dir := fs.PathJoin(data, splittingDir, fmt.Sprint(s.At)), g.opts.ChildDir(s.At)
	marker := g.childMarker(s.At)
	made, err := exists(fs, marker)
	if err == nil && (!made || mutant.On(mutant.SplitChildRecreated)) {
		err = g.writeChild(s, staged)
		if err == nil {
			err = touch(fs, marker)
		}
	}
	if err != nil {
		return err
	}
	complete, err := exists(fs, staged)
	taken, takenErr := exists(fs, dir)
	// The marker's name may not be durable if the process has restarted.
	if err := errors.Join(err, takenErr, durable.SyncDir(fs, fs.PathDir(marker)), durable.MakeDir(fs, fs.PathDir(dir))); err != nil {
		return err
	}
	if complete && !taken {
		if err := fs.Rename(staged, dir); err != nil {
			return err
		}
	}
	if err := durable.SyncDir(fs, fs.PathDir(dir)); err != nil {
		return err
	}
	if err := g.discardStaged(); err != nil {
		return err
	}
	if (complete || taken) && g.opts.ChildReady != nil {
		g.opts.ChildReady(s.At)
	}
	return nil
}

// writeChild writes the child's store and its member's state. The member that led the split has
// the vote that it cast for itself in that term; see campaignFirst.
func (g *Group) writeChild(s engine.Split, dir string) error {
	fs, first := g.storage.fs, state{ID: g.id, Term: s.Term}
	if g.feeder.led == s.Term {
		first.Vote = uint64(g.id)
	}
	if err := g.discardStaged(); err != nil {
		return err
	}
	if err := g.replica.WriteChild(dir); err != nil {
		return err
	}
	if err := durable.MakeDir(fs, fs.PathJoin(dir, Dir)); err != nil {
		return err
	}
	return errors.Join(first.write(fs, dir), durable.SyncDir(fs, fs.PathJoin(dir, Dir)))
}

// discardStaged deletes splitting/. It renames it first, so that a crash leaves no part of a child
// that could be taken for the whole.
func (g *Group) discardStaged() error {
	fs, data := g.storage.fs, g.storage.data
	staged, discarded := fs.PathJoin(data, splittingDir), fs.PathJoin(data, discardedDir)
	found, err := exists(fs, staged)
	err = errors.Join(err, fs.RemoveAll(discarded))
	if err != nil || !found {
		return err
	}
	if err := errors.Join(fs.Rename(staged, discarded), durable.SyncDir(fs, data)); err != nil {
		return err
	}
	return errors.Join(fs.RemoveAll(discarded), durable.SyncDir(fs, data))
}

func exists(fs vfs.FS, path string) (bool, error) {
	_, err := fs.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func touch(fs vfs.FS, path string) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// firstElectionTicks is the head start of the parent's leader in a child's first election.
const firstElectionTicks = 15

// campaignFirst sets the timer of a member whose group a split has just made.
func (g *Group) campaignFirst(ledParent bool) {
	g.election.eager = ledParent
	if ledParent {
		g.campaignEagerly()
		g.signal()
	} else {
		g.election.at += firstElectionTicks
	}
}

// campaignEagerly repeats the pre-vote at every tick, because the others are still opening the child.
func (g *Group) campaignEagerly() {
	g.election.eager = g.now < electionTicks
	if g.raft.BasicStatus().RaftState != raft.StateCandidate {
		_ = g.raft.Campaign() // it never fails
	}
}

// ReportedSplit is the entry of a split, which is therefore committed.
type ReportedSplit struct {
	At    parley.PartitionID `json:"at"`
	Entry entryID            `json:"entry"`
}

// splitsReported limits the splits in a report.
const splitsReported = 8

func reportSplits(all []engine.Split) (last []ReportedSplit) {
	for _, s := range all[max(len(all)-splitsReported, 0):] {
		last = append(last, ReportedSplit{s.At, entryID{s.Term, s.Index}})
	}
	return last
}

// unfinishedSplit returns the last split of a report that this member has in its log, and has yet
// to finish. It must do so before it takes a snapshot: the child's majority may depend on it.
func (g *Group) unfinishedSplit(r *Report) (entryID, bool) {
	own := engine.Owned(g.engine)
	for _, s := range slices.Backward(r.Splits) {
		if own.Has(s.At) && s.At != own.From && g.storage.has(s.Entry.Index, s.Entry.Term) && !mutant.On(mutant.SplitSkippedForSnapshot) {
			return s.Entry, true
		}
	}
	return entryID{}, false
}
