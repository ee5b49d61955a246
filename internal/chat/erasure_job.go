package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// With several shards an erasure is a job in the replicated values of the user's home. It exists
// from before the user is locked out until every shard has forgotten them, and the home's leader
// finishes it if its caller does not.

const erasingPrefix = "erasing/"

// The flags of a job, whose value is tenant (4), user (16) and flags (1).
const (
	jobMessages = 1 << iota // see Eraser.Messages
	jobListed               // only Service.finishErasure remains
)

const (
	// erasureIdle is how long a job is left to its caller, who continues it in several requests.
	erasureIdle = 30 * time.Second
	// maintainEvery separates two rounds of the background work.
	maintainEvery = 5 * time.Second
	// uploadsTime limits the deletion of a user's unsent uploads, which a sweep also does.
	uploadsTime = 2 * time.Second
)

// erasureStep is one step of an Eraser in one conversation, and its result.
type erasureStep struct {
	User          parley.Identity
	Messages      bool
	Notices       bool // the user may have written notices there
	Conversation  parley.ConversationID
	Seq           parley.Seq
	More          bool
	Deleted, Kept int
}

var (
	callBar          = shard.Method[parley.UserID, []parley.ConversationID]{Name: "chat.erase-begin"}
	callEraseStep    = shard.Method[erasureStep, erasureStep]{Name: "chat.erase-step"}
	callRetract      = shard.Method[parley.Identity, none]{Name: "chat.erase-reports"}
	callEraseUploads = shard.Method[parley.Identity, none]{Name: "chat.erase-uploads"}
	callForget       = shard.Method[parley.UserID, none]{Name: "chat.erase-forget"}
)

// OnErase sets how this shard deletes attachments for an erasure that another shard, or the
// background job, is running. f is given the files of deleted messages, and at the end no
// files, which stands for the user's unsent uploads. With one shard it is called only after a hold.
func (d Directory) OnErase(f func(ctx context.Context, who parley.Identity, files ...parley.MediaID) error) {
	d.s.onErase.Store(&f)
}

func (x *shards) serveErasure() {
	handle(x, callBar, x.service.bar)
	handle(x, callEraseStep, func(ctx context.Context, q erasureStep) (erasureStep, error) {
		e := x.service.eraser(q.User, q.Messages)
		e.Conversation, e.Seq = q.Conversation, q.Seq
		more, err := e.step(ctx, q.Notices)
		return erasureStep{Seq: e.Seq, More: more, Deleted: e.Deleted, Kept: e.Kept}, err
	})
	handle(x, callSearchNotices, func(ctx context.Context, q noticeSearch) (noticeSearch, error) {
		return x.service.eraser(q.User, true).searchHere(ctx, q)
	})
	perform(x, callRetract, func(ctx context.Context, who parley.Identity) error {
		return x.service.eraser(who, true).retractReports(ctx)
	})
	perform(x, callEraseUploads, func(ctx context.Context, who parley.Identity) error {
		if f := x.service.onErase.Load(); f != nil {
			ctx, cancel := context.WithTimeout(ctx, uploadsTime)
			defer cancel()
			if err := (*f)(ctx, who); err != nil {
				x.logger().Warn("cannot delete all unsent uploads of an erased user; the next sweep will", "err", err)
			}
		}
		return nil
	})
	perform(x, callForget, func(_ context.Context, u parley.UserID) error {
		if x.service.foreign(u) {
			x.cache.Forget(u)
		}
		return nil
	})
}

func (x *shards) logger() *slog.Logger { return cmp.Or(x.service.opts.Engine.Logger, slog.Default()) }

// eraser returns an Eraser that deletes attachments through OnErase.
func (s *Service) eraser(who parley.Identity, messages bool) *Eraser {
	e := &Eraser{Service: s, User: who, Messages: messages}
	if f := s.onErase.Load(); f != nil {
		e.Release = func(ctx context.Context, _ parley.ConversationID, _ parley.Seq, files []parley.MediaID) error {
			return (*f)(ctx, who, files...)
		}
	}
	return e
}

// saveErasure stores the job.
func (x *shards) saveErasure(who parley.Identity, flags byte) error {
	if err := x.service.atHome(who.User); err != nil {
		return err
	}
	x.erasing.Store(who.User, time.Now())
	x.wakeMaintenance()
	value := append(append(rules.AppendU32(nil, uint32(who.Tenant)), who.User[:]...), flags)
	return x.values.Set(values.Value{Key: x.service.userValueKey(erasingPrefix, who.User), Value: value})
}

// eraseEverywhere is askAll for a step that no shard may miss.
func eraseEverywhere[In, Out any](ctx context.Context, s *Service, m shard.Method[In, Out], in In, got func(Out)) error {
	if err := askAll(ctx, s, m, s.peers.All(), in, got); !mutant.On(mutant.ShardErasureSkipsSilent) {
		return err
	}
	return nil
}

// forget is the end of Service.Erase. It first reaches every shard, so that a caller nearly always
// learns of a silent one while the user can still be named.
func (x *shards) forget(ctx context.Context, who parley.Identity) error {
	s := x.service
	err := eraseEverywhere(ctx, s, callEraseUploads, who, nil)
	if err == nil {
		err = s.forget(ctx, who)
	}
	if err == nil {
		err = eraseEverywhere(ctx, s, callForget, who.User, nil)
	}
	if err == nil {
		err = x.dropPartitions(ctx, who.User)
	}
	if err != nil {
		return err
	}
	return x.dropJob(who.User)
}

// dropJob deletes the job of an erasure that has ended, or that waits for a hold.
func (x *shards) dropJob(u parley.UserID) error {
	defer x.wakeMaintenance() // the job remains if this fails
	defer x.erasing.Delete(u)
	return x.values.Set(values.Value{Key: x.service.userValueKey(erasingPrefix, u)})
}

// finishErasures completes the jobs on which nobody has worked since a time.
func (x *shards) finishErasures(ctx context.Context, idleSince time.Time) (failed error) {
	err := values.Each(x.values, erasingPrefix, func(v values.Value) error {
		d := rules.Decoder{Rest: v.Value}
		who, flags := parley.Identity{Tenant: parley.TenantID(d.U32()), User: d.User()}, d.U8()
		if !d.Whole() {
			failed = fmt.Errorf("%w: invalid value %q", engine.ErrCorrupt, v.Key)
			return nil
		}
		if x.service.foreign(who.User) {
			return nil
		}
		if worked, _ := x.erasing.LoadOrStore(who.User, time.Now()); worked.(time.Time).After(idleSince) {
			return nil
		}
		var err error
		if messages := flags&jobMessages != 0; flags&jobListed != 0 {
			_, err = x.service.finishErasure(ctx, who, messages)
		} else {
			err = x.service.eraser(who, messages).run(ctx)
			if err == nil {
				err = x.service.Erase(ctx, who, messages)
			}
		}
		if err != nil {
			x.erasing.Store(who.User, time.Time{}) // the next round tries again
			failed = cmp.Or(failed, fmt.Errorf("erase user %v: %w", who.User, err))
		}
		return ctx.Err()
	})
	return cmp.Or(err, failed)
}

func (x *shards) wakeMaintenance() {
	select {
	case x.maintenance <- struct{}{}:
	default:
	}
}

// maintain does the shard's background work until the Service ends. It sleeps while there is none.
func (x *shards) maintain() {
	for pruned := false; ; {
		select {
		case <-x.life.Done():
			return
		case <-x.maintenance:
		}
		select {
		case <-x.life.Done():
			return
		case <-time.After(maintainEvery):
		}
		failed := x.finishErasures(x.life, time.Now().Add(-erasureIdle))
		if failed != nil && x.life.Err() == nil {
			x.logger().Warn("cannot finish an erasure; retrying", "err", failed)
		}
		if !pruned {
			err := errors.Join(x.prune(erasingPrefix), x.prune(partitionsPrefix))
			pruned = err == nil
			if !pruned && x.life.Err() == nil {
				x.logger().Warn("cannot delete the values of other shards' users; retrying", "err", err)
			}
		}
		more := failed != nil || !pruned
		for range x.erasing.Range {
			more = true
		}
		if more {
			x.wakeMaintenance()
		}
	}
}
