package chat

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A signature key leaves the directory in its user's partition, where apply cannot reach the
// user's conversations. Apply queues a revocation instead, and this file works the queue off.
// The entry is removed last, so an interrupted job is repeated.

// FinishRevocations completes the revocations that are pending in the shard's partitions, and returns
// how many it could not. The leader must call it regularly: no request waits for the eviction
// of a device, or for a revocation that a crash has interrupted.
func (x KeyDirectory) FinishRevocations(ctx context.Context) (left int, err error) {
	for own, p := x.s.own(), x.s.own().From; p < own.To; p++ {
		var pending []rules.Revocation
		x.s.engine.View(p, func(v *engine.View) { pending = slices.Clone(rules.PendingIn(v.Find(rules.RevocationsKey))) })
		for _, r := range pending {
			if failed := x.finishRevocationsOf(ctx, r.Who.User); failed != nil {
				left, err = left+1, cmp.Or(err, failed)
			}
		}
	}
	return left, err
}

// finishRevocationsOf returns nil once none of a user's revocations is pending.
func (x KeyDirectory) finishRevocationsOf(ctx context.Context, u parley.UserID) error {
	if len(x.pending(u)) == 0 || mutant.On(mutant.RevocationNotAwaited) {
		return nil
	}
	defer x.s.revoking.lock(ctx, u)()
	var err error
	for _, r := range x.pending(u) {
		err = cmp.Or(err, x.finish(ctx, r))
	}
	if err != nil {
		return fmt.Errorf("mark the encrypted conversations of user %v: %w", u, err)
	}
	return nil
}

func (x KeyDirectory) pending(u parley.UserID) (list []rules.Revocation) {
	x.s.engine.View(x.s.place(u), func(v *engine.View) { list = rules.PendingOf(v.Find(rules.RevocationsKey), u) })
	return list
}

// finish marks the user's conversations and ends the revocation. A conversation that the user
// joins or that is encrypted after the list is read needs no mark: the key is already gone.
func (x KeyDirectory) finish(ctx context.Context, r rules.Revocation) error {
	var err error
	if q := (keyRequest{r.Who, r.Key}); x.s.shards == nil || mutant.On(mutant.ShardRevocationStaysHome) {
		err = x.markGroups(ctx, q)
	} else {
		err = askPartitions(ctx, x.s, callKeyRemoved, r.Who.User, q, nil)
	}
	if err != nil {
		return err
	}
	return x.s.appendAccount(ctx, r.Who, rules.KindEndRevocation, rules.AppendU64(nil, r.Number))
}

// markGroups marks the conversations of this shard.
func (x KeyDirectory) markGroups(ctx context.Context, q keyRequest) error {
	conversations, err := x.s.Conversations(ctx, q.Owner)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(conversations, appendTogether) { // a damaged row must not hold up all others
		err = cmp.Or(err, Groups{x.s}.KeyRemoved(ctx, q.Owner, q.Key, some...))
	}
	return err
}
