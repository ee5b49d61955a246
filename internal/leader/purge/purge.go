// Package purge erases what deleted conversations leave behind: messages, attachments, threads, followers
// and the copies in reports.
//
// The log holds the list of unfinished purges and the position of each, and every step can be
// repeated. A new leader therefore continues where the previous one stopped.
package purge

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	stepMessages = 4096 // of one conversation in a round
	batchMax     = 256  // commands that are appended together
	workers      = 16   // conversations that are purged at once
	retryAfter   = 30 * time.Second
	// finishRest is how many times as long as it took the last step is not run again. Its cost
	// grows with the recent uploads and reports, so a busy server runs it for many conversations at once.
	finishRest = 10
)

// Files deletes attachments; see attach.Files.EraseDeleted.
type Files interface {
	EraseDeleted(ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID) error
}

// Purger runs the purges of one shard. Set its fields before use.
type Purger struct {
	Service *chat.Service
	Files   Files
	Logger  *slog.Logger

	finishAt time.Time
}

// job is a purge as one round sees it.
type job struct {
	rules.Purge
	rules.Deletion
	partition parley.PartitionID
	cleared   bool // the conversation has not started again
}

// Start answers the other shards, and runs a round at the given interval while there are purges.
func (p *Purger) Start(pool *work.Pool, every time.Duration) {
	p.serve()
	pool.Follow(every, func() time.Duration {
		ctx, began := pool.Context(), time.Now()
		switch more, err := p.Round(ctx); {
		case err != nil && !work.Transient(err) && ctx.Err() == nil:
			p.Logger.Error("cannot erase a deleted conversation; retrying", "err", err)
			pool.Sleep(retryAfter - every)
		case more:
			return min(time.Since(began), every)
		case len(p.list()) == 0:
			return work.Idle
		}
		return every
	})
}

// Round takes a step in every purge, and reports whether one of them has more messages. A purge
// that fails does not hold up the others. Calls must not be concurrent.
func (p *Purger) Round(ctx context.Context) (more bool, err error) {
	jobs := p.list()
	errs := make([]error, len(jobs))
	var steps errgroup.Group
	steps.SetLimit(workers)
	for i, j := range jobs {
		steps.Go(func() error {
			if err := p.step(ctx, j); err != nil {
				errs[i] = fmt.Errorf("conversation %v: %w", j.Conversation, err)
			}
			return errs[i]
		})
	}
	failed := steps.Wait()
	var done []*job
	for i, j := range jobs {
		if errs[i] == nil && j.Next > j.Floor {
			done = append(done, j)
		} else if errs[i] == nil {
			more = true
		}
	}
	if began := time.Now(); len(done) > 0 && began.After(p.finishAt) {
		err = p.finish(ctx, done)
		if err == nil {
			p.finishAt = time.Now().Add(finishRest * time.Since(began))
		}
	}
	return more, cmp.Or(failed, err)
}

func (p *Purger) list() (jobs []*job) {
	e := p.Service.Engine()
	for own, at := engine.Owned(e), engine.Owned(e).From; at < own.To; at++ {
		e.View(at, func(v *engine.View) {
			for _, x := range rules.PurgesIn(v) {
				jobs = append(jobs, &job{Purge: x, partition: at})
			}
		})
	}
	return jobs
}

// step erases the next messages of a purge. Its first step also removes a channel's followers.
func (p *Purger) step(ctx context.Context, j *job) error {
	err := p.Service.Engine().Look(ctx, j.partition, j.Conversation, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.StoredRow(at, j.Tenant); ok {
			j.Deletion, j.cleared = row.Deletion(), row.Cleared()
		}
	})
	if err != nil || j.Next > j.Floor {
		return err
	}
	if j.Next == 1 && j.Conversation.IsChannel() {
		if err := p.removeFollowers(ctx, j); err != nil {
			return err
		}
	}
	r := parley.SeqRange{From: j.Next, To: min(j.Floor, j.Next+stepMessages-1)}
	if err := p.eraseFiles(ctx, j, j.Conversation, r); err != nil {
		return err
	}
	if err := p.eraseThreads(ctx, j, r); err != nil {
		return err
	}
	var cmds []engine.Command
	for j.Next <= r.To {
		to := min(r.To, j.Next/rules.AmendedTogether*rules.AmendedTogether+rules.AmendedTogether-1)
		cmds, j.Next = append(cmds, j.command(rules.KindPurgeMessages, rules.AppendPurge(nil, j.Conversation, j.Next, to))), to+1
	}
	for i := range cmds { // one at a time, because each must begin where the previous one ended
		if err := p.append(ctx, cmds[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

func (p *Purger) removeFollowers(ctx context.Context, j *job) error {
	followers, err := p.Service.Engine().Conversations(ctx, parley.UserID(j.Conversation))
	for some := range slices.Chunk(followers, batchMax) {
		cmds := make([]engine.Command, len(some))
		for i, f := range some {
			cmds[i] = j.command(rules.KindPurgeFollower, rules.AppendActor(nil, j.Conversation, parley.UserID(f.Conversation)))
		}
		if err := p.append(ctx, cmds); err != nil {
			return err
		}
	}
	return err
}

// eraseThreads empties the threads whose roots are in a range. It tries every sequence, because an expired
// root has no mark. The segments' filters answer for most of them.
func (p *Purger) eraseThreads(ctx context.Context, j *job, r parley.SeqRange) error {
	var cmds []engine.Command
	for root := r.From; root <= r.To; root++ {
		err := p.Service.Engine().Look(ctx, j.partition, rules.ThreadOf(j.Conversation, root), func(_ *engine.View, at *engine.Conversation) {
			if at != nil {
				cmds = append(cmds, j.command(rules.KindPurgeThread, rules.AppendPurgeThread(nil, j.Conversation, root)))
			}
		})
		if err != nil {
			return err
		}
	}
	return p.append(ctx, cmds)
}

// eraseFiles deletes the files of some messages of a conversation, or of some entries of its group log.
func (p *Purger) eraseFiles(ctx context.Context, j *job, of parley.ConversationID, r parley.SeqRange) error {
	if r.Empty() {
		return nil
	}
	var files []parley.MediaID
	for m, err := range p.Service.Engine().Read(ctx, j.partition, of, r) {
		if err != nil {
			return err
		}
		if !m.Erased {
			files = append(files, rules.FilesOf(&m.Command)...)
		}
	}
	if len(files) == 0 {
		return nil
	}
	return p.Files.EraseDeleted(ctx, map[parley.ConversationID]parley.TenantID{j.Conversation: j.Tenant}, files)
}

// finish ends the purges whose messages are erased.
func (p *Purger) finish(ctx context.Context, jobs []*job) (failed error) {
	cleared, byTenant := make(map[parley.ConversationID]parley.TenantID), make(map[parley.TenantID][]*job)
	for _, j := range jobs {
		if err := p.eraseFiles(ctx, j, rules.GroupLogOf(j.Conversation), parley.SeqRange{From: 1, To: j.Entries}); err != nil {
			failed = fmt.Errorf("group log of conversation %v: %w", j.Conversation, err)
			continue
		}
		byTenant[j.Tenant] = append(byTenant[j.Tenant], j)
		if j.cleared {
			cleared[j.Conversation] = j.Tenant
		}
	}
	if err := p.Files.EraseDeleted(ctx, cleared, nil); err != nil {
		return err
	}
	for tenant, jobs := range byTenant {
		q, cmds := reportsRequest{Tenant: tenant}, make([]engine.Command, len(jobs))
		for i, j := range jobs {
			q.Deleted = append(q.Deleted, deleted{j.Conversation, j.Floor})
			cmds[i] = j.command(rules.KindEndPurge, rules.AppendPurge(nil, j.Conversation, j.Floor, j.Entries))
		}
		err := p.deleteCopies(ctx, q)
		if err == nil {
			err = p.append(ctx, cmds)
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

func (j *job) command(kind uint8, body []byte) engine.Command {
	return engine.Command{Partition: j.partition, Kind: kind, Version: rules.CommandVersion, Tenant: j.Tenant, Body: body}
}

// append applies commands, and returns the first refusal.
func (p *Purger) append(ctx context.Context, cmds []engine.Command) error {
	for some := range slices.Chunk(cmds, batchMax) {
		results, err := p.Service.Engine().AppendWait(ctx, some...)
		if err != nil {
			return err
		}
		for i := range results {
			if results[i].Code != parley.OK {
				return results[i].Code
			}
		}
	}
	return nil
}
