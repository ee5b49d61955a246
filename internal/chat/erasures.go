package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Erase forgets who a user was: his subject, his profile and his devices. What he wrote
// stays as that of nobody, and his places in conversations stay, unless he left them, or it was
// deleted, before. Who logs in with the subject again is another user. His sockets are the
// caller's to end, afterwards. A store that is restored from a backup with him forgets him
// again, and with messages all that he wrote.
//
// Run an Eraser first to remove the user from their conversations and delete their messages.
//
// While one of the user's conversations is on hold, Erase only locks them out, and Subject still
// finds them. The service's leader.Router completes the erasure after the release.
func (s *Service) Erase(ctx context.Context, who parley.Identity, messages bool) error {
	if err := s.atHome(who.User); err != nil {
		return err
	}
	if err := s.list(ctx, parley.Erasure{At: s.now(), Tenant: who.Tenant, User: who.User, Messages: messages}); err != nil {
		return fmt.Errorf("chat: record erasure: %w", err)
	}
	return s.eraseListed(ctx, who, messages)
}

// eraseListed is finishErasure with a job, by which a new leader reaches the other shards once the home has forgotten the user.
func (s *Service) eraseListed(ctx context.Context, who parley.Identity, messages bool) error {
	if s.shards != nil {
		if err := s.shards.saveErasure(who, jobListed|jobMessages*byte(one(messages))); err != nil {
			return err
		}
	}
	_, err := s.finishErasure(ctx, who, messages)
	return err
}

// list puts an erasure into the list that backups take along. It comes first: a user too many is
// one whose erasure was asked for.
func (s *Service) list(ctx context.Context, e parley.Erasure) error {
	if engine.ReplicaOf(s.engine) != nil {
		return engine.ValuesOf(s.engine).Set(ctx, engine.Value{Key: parley.ErasuresFolder + "/" + e.String(), Value: []byte{}})
	}
	folder := s.fs.PathJoin(s.dir, parley.ErasuresFolder)
	if err := s.fs.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	f, err := s.fs.Create(s.fs.PathJoin(folder, e.String()), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close(), durable.SyncDir(s.fs, folder), durable.SyncDir(s.fs, s.dir))
}

func (s *Service) forget(ctx context.Context, who parley.Identity) error {
	ctx = context.WithoutCancel(ctx) // a new hold must wait until apply; see forgetUnlessHeld
	if err := KeysOf(s).erase(ctx, who); err != nil {
		return err
	}
	return s.appendAccount(ctx, who, rules.KindErase, who.User[:])
}

// DeletedBy judges commands of a log: it has those by which the users of a list have deleted
// messages.
func DeletedBy(users []parley.Erasure) func(c *engine.Command) bool {
	listed := make(map[parley.UserID]bool)
	for i := range users {
		listed[users[i].User] = true
	}
	return func(c *engine.Command) bool {
		return c.Kind == rules.KindDelete && c.Version == rules.CommandVersion && len(c.Body) >= rules.TargetSize && listed[parley.UserID(c.Body[16:])]
	}
}

// EraseAgain is for a store that was put back to a moment before some users were erased. They have
// deleted messages since, by commands that DeletedBy has found, and what they had not may have gone
// with them. What the rules refuse is left out.
//
// A shard takes only its own deletions and users. Give every shard the deletions first, and then
// every shard the users. It erases even those whom it does not have, because the copies of the
// other shards may be of another moment.
func (s *Service) EraseAgain(ctx context.Context, users []parley.Erasure, deletions []engine.Command) error {
	deletions = slices.DeleteFunc(slices.Clone(deletions), func(c engine.Command) bool { return !s.owns(c.Partition) })
	if err := s.appendSome(ctx, deletions); err != nil {
		return err
	}
	for _, messages := range []bool{true, false} { // who is listed twice goes with his messages
		for i := range users {
			u := &users[i]
			if s.foreign(u.User) {
				continue
			}
			if _, there := s.Subject(u.User); !there && s.shards == nil || u.Messages != messages {
				continue
			}
			if err := s.eraseAgain(ctx, u); err != nil {
				return fmt.Errorf("erase user %v: %w", u.User, err)
			}
		}
	}
	return nil
}

func (s *Service) eraseAgain(ctx context.Context, e *parley.Erasure) error {
	who := parley.Identity{Tenant: e.Tenant, User: e.User}
	if err := s.eraser(who, e.Messages).run(ctx); err != nil {
		return err
	}
	if waits, err := s.finishErasure(ctx, who, e.Messages); !waits || err != nil {
		return err
	}
	return s.list(ctx, *e) // the store may be older than the entry, by which it finds the erasure after the hold
}

// appendTogether is how many commands appendSome gives to the log at once.
const appendTogether = 256

// appendSome applies commands of which the rules may refuse any.
func (s *Service) appendSome(ctx context.Context, all []engine.Command) error {
	return s.appendEach(ctx, all, func(*engine.Result) {})
}

// appendEach is appendSome that shows each result to f. The commands must be idempotent.
func (s *Service) appendEach(ctx context.Context, all []engine.Command, f func(r *engine.Result)) error {
	for some := range slices.Chunk(all, appendTogether) {
		err := s.appendOnce(ctx, some, f)
		for errors.Is(err, parley.Overloaded) && ctx.Err() == nil && s.peers.Simulation() == nil { // heads wait for their flush
			time.Sleep(time.Millisecond)
			err = s.appendOnce(ctx, some, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendOnce returns why some of the commands were not judged by the rules: before all else that
// they have to wait.
func (s *Service) appendOnce(ctx context.Context, some []engine.Command, f func(r *engine.Result)) error {
	results, err := s.engine.AppendWait(ctx, some...)
	for i := range results {
		f(&results[i])
		if code := results[i].Code; code.Retry() && !errors.Is(err, parley.Overloaded) {
			err = code
		}
	}
	return err
}
