package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// A user's home records in which partitions they may have conversations. The set only grows,
// and gets a partition before the command that needs it. A user without a set has them all.

const partitionsPrefix = "partitions/"

// userValueKey sorts the values of users by partition.
func (s *Service) userValueKey(prefix string, u parley.UserID) string {
	return fmt.Sprintf("%s%05d/%x", prefix, s.place(u), u[:])
}

// Partitions returns the partitions in which a user may have conversations, and their home.
// It returns nil on a standalone server.
func (d Directory) Partitions(ctx context.Context, u parley.UserID) (shard.Set, error) {
	s := d.s
	switch {
	case s.peers == nil:
		return nil, nil
	case s.foreign(u):
		return callPartitions.Call(ctx, s.peers, s.place(u), u)
	}
	if set := PartitionsOf(s, parley.Identity{User: u}); set != nil {
		return set, nil
	}
	return s.peers.All(), nil
}

// PartitionsOf is Directory.Partitions for the user's home, and never waits for another shard.
// Nil stands for all partitions.
func PartitionsOf(s *Service, who parley.Identity) shard.Set {
	if s.shards == nil || s.foreign(who.User) {
		return nil
	}
	set, err := s.shards.values.Get(s.userValueKey(partitionsPrefix, who.User))
	if err != nil {
		return nil
	}
	return set
}

// startPartitions must precede the creation of a user, so that no partition goes unrecorded.
func (x *shards) startPartitions(ctx context.Context, u parley.UserID) error {
	s := x.service
	defer yield.Park(ctx, yield.Commit).Resume()
	return x.values.Set(values.Value{Key: s.userValueKey(partitionsPrefix, u), Value: shard.SetOf(s.place(u))})
}

func (x *shards) dropPartitions(ctx context.Context, u parley.UserID) error {
	defer x.enrolling.lock(ctx, u)()
	defer yield.Park(ctx, yield.Commit).Resume()
	return x.values.Set(values.Value{Key: x.service.userValueKey(partitionsPrefix, u)})
}

// enrolment says that a user is about to get a conversation in a partition.
type enrolment struct {
	User      parley.UserID
	Partition parley.PartitionID
}

// enrolTogether limits the partition sets in one log entry.
const enrolTogether = 200

// enrol has the users' homes record the partitions. It fails if one of the users is being
// erased, so it belongs before the fence, on the shard that appends the command.
func (x *shards) enrol(ctx context.Context, list []enrolment) error {
	s := x.service
	return shard.Scatter(ctx, s.peers, callEnrol, list, func(e enrolment) parley.PartitionID { return s.place(e.User) },
		func(some []enrolment) []enrolment { return some }, nil)
}

// record is enrol at the home.
func (x *shards) record(ctx context.Context, list []enrolment) error {
	for _, e := range list {
		if _, known := x.service.Subject(e.User); !known || x.service.isRetired(e.User) {
			return errErased
		}
	}
	slices.SortFunc(list, func(a, b enrolment) int { return slices.Compare(a.User[:], b.User[:]) }) // the order of the locks
	for some := range slices.Chunk(list, enrolTogether) {
		if err := x.recordSome(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

func (x *shards) recordSome(ctx context.Context, list []enrolment) error {
	grown := map[string]shard.Set{}
	for i, e := range list {
		if i == 0 || e.User != list[i-1].User {
			defer x.enrolling.lock(ctx, e.User)()
		}
		key := x.service.userValueKey(partitionsPrefix, e.User)
		set := grown[key]
		if set == nil {
			stored, err := x.values.Get(key)
			if err != nil {
				return err
			}
			set = slices.Clone(stored)
		}
		if set != nil && !set.Has(e.Partition) {
			set.Add(e.Partition)
			grown[key] = set
		}
	}
	var changes []values.Value
	for key, set := range grown {
		changes = append(changes, values.Value{Key: key, Value: set})
	}
	if len(changes) == 0 || mutant.On(mutant.ShardPartitionNotRecorded) {
		return nil
	}
	defer yield.Park(ctx, yield.Commit).Resume()
	return x.values.Set(changes...)
}

// mayEnrol refuses a caller whose role does not allow adding users, as apply would. A recorded
// partition is never removed, so this must precede admitTo. Apply checks the role again.
func (s *Service) mayEnrol(ctx context.Context, by parley.Identity, c parley.ConversationID, kind uint8, users []parley.UserID) error {
	if s.shards == nil || len(users) == 0 {
		return nil
	}
	code := parley.OK
	err := s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		switch caller := row.Member(by.User); {
		case by.User.IsZero(): // the backend
		case caller.None():
			code = parley.NotMember
		default:
			code = caller.Refusal(parley.MayAddMembers, s.now().UnixMicro())
		}
	})
	if err != nil {
		return err
	}
	return explain(ctx, kind, code)
}

// admitTo runs f, which gives users a conversation of this shard, unless one is being erased.
func (s *Service) admitTo(ctx context.Context, t parley.TenantID, c parley.ConversationID, users []parley.UserID, f func() error) error {
	if s.shards != nil {
		list := make([]enrolment, len(users))
		for i, u := range users {
			list[i] = enrolment{u, s.engine.Partition(t, c)}
		}
		if err := s.shards.enrol(ctx, list); err != nil {
			return err
		}
	}
	return s.pass(users, f)
}

// pass runs f inside the fence. An erasure bars its user at each shard's current Service, so an
// earlier one lets nothing pass.
func (s *Service) pass(users []parley.UserID, f func() error) error {
	return s.fence.pass(users, func() error {
		if s.shards != nil && s.shards.life.Err() != nil {
			return shard.ErrStopped
		}
		return f()
	})
}

// askPartitions sends a request to the shards on which a user may have conversations.
func askPartitions[In, Out any](ctx context.Context, s *Service, m shard.Method[In, Out], u parley.UserID, in In, got func(Out)) error {
	want, err := DirectoryOf(s).Partitions(ctx, u)
	if err != nil {
		return err
	}
	return askAll(ctx, s, m, want, in, got)
}

// prune deletes the values with a prefix that a split has left here for other shards' users.
func (x *shards) prune(prefix string) error {
	own := x.peers.Own()
	first, end := fmt.Sprintf("%s%05d", prefix, own.From), fmt.Sprintf("%s%05d", prefix, own.To)
	for _, after := range []string{"", end} {
		for x.life.Err() == nil {
			page, err := x.values.List(prefix, after, enrolTogether)
			if err != nil {
				return err
			}
			page = slices.DeleteFunc(page, func(v values.Value) bool { return first < v.Key && v.Key < end })
			if len(page) == 0 {
				break
			}
			for i := range page {
				page[i].Value, after = nil, page[i].Key
			}
			if err := x.values.Set(page...); err != nil {
				return err
			}
		}
	}
	return nil
}
