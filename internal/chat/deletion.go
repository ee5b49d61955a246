package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Delete deletes a conversation of this shard. Nobody can read it once Delete returns, and the
// service's leader.Router erases its messages and attachments in the background. It is idempotent.
func (a Admin) Delete(ctx context.Context, c parley.ConversationID) error {
	s := a.Service
	var created int64
	err := s.lookStored(ctx, a.Tenant, c, func(row rules.Conversation) {
		created = row.Created() - int64(one(row.Cleared())) // a repeat must spare what starts after the deletion
	})
	if err == nil {
		err = s.appendTo(ctx, a.Identity(), c, rules.KindDeleteConversation, rules.AppendDeletion(nil, c, created))
	}
	if errors.Is(err, parley.TooLarge) {
		return fmt.Errorf("%w: %d deleted conversations of the same partition are still being erased; retry later",
			parley.Overloaded, rules.PurgesMax)
	}
	return err
}

// lookStored shows f the row of a conversation, also of a deleted one, if the tenant has it.
func (s *Service) lookStored(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, f func(row rules.Conversation)) error {
	return s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.StoredRow(at, tenant); ok {
			f(row)
		}
	})
}

// markDeleted says in the state of a conversation that the user has left whether it was deleted.
func (s *Service) markDeleted(ctx context.Context, tenant parley.TenantID, st *State) error {
	return s.lookStored(ctx, tenant, st.Conversation, func(row rules.Conversation) {
		// The version stays 0 in a channel, where each follower has their own.
		st.Deleted = row.Cleared()
		if st.Deleted && st.Version == 0 && row.Kind() != parley.Channel {
			st.Version = row.Version()
		}
	})
}

// errDeleted is what Service.exists returns for a deleted group or channel.
var errDeleted = fmt.Errorf("%w: the conversation was deleted", parley.TooLate)

// generationsMax limits how often a key or an external ID can be used again.
const generationsMax = 1 << 30

// generationOf returns the group ID that a key has after n of its conversations were deleted.
func generationOf(tenant parley.TenantID, first parley.ConversationID, n int) parley.ConversationID {
	if n == 0 {
		return first
	}
	return derivedID('g', tenant, parley.UserID(first), string(rules.AppendU32(nil, uint32(n))))
}

// findDerived returns the group or channel of the first generation of a derived ID that is not
// deleted. If that does not exist yet, it returns its group ID and parley.NotMember. A generation is
// created only after the previous one is deleted, so a binary search finds it.
func findDerived(
	ctx context.Context, s *Service, tenant parley.TenantID, first parley.ConversationID,
) (found parley.ConversationID, err error) {
	err = fmt.Errorf("%w: the key or external_id was used too often", parley.TooLarge)
	for low, high := 0, generationsMax; low < high; {
		n := min(2*low, low+(high-low)/2)
		switch id, result := findGeneration(ctx, s, tenant, generationOf(tenant, first, n)); {
		case errors.Is(result, parley.TooLate):
			low = n + 1
		case errors.Is(result, parley.NotMember):
			high, found, err = n, id, result
		default:
			return id, result
		}
	}
	return found, err
}

// findGeneration is Service.exists for the group and the channel with a derived ID.
func findGeneration(ctx context.Context, s *Service, tenant parley.TenantID, group parley.ConversationID) (parley.ConversationID, error) {
	for _, id := range []parley.ConversationID{group, withKind(group, parley.Channel)} {
		if err := s.exists(ctx, tenant, id); !errors.Is(err, parley.NotMember) {
			return id, err
		}
	}
	return group, parley.NotMember
}

// dropLateCopies deletes the copies of a report whose conversation was deleted while it was being
// stored. The purge may have missed them.
func (s *Service) dropLateCopies(ctx context.Context, tenant parley.TenantID, r *rules.Report) error {
	var floor parley.Seq
	err := s.lookStored(ctx, tenant, r.Conversation, func(row rules.Conversation) { floor = row.Floor() })
	for i := 0; i < len(r.Refs) && err == nil; i++ {
		if ref := r.Refs[i]; ref.Seq != 0 && r.Messages[i] <= floor {
			t := ref.Target()
			err = s.appendTo(ctx, parley.Identity{Tenant: tenant}, t.Conversation, rules.KindDelete, rules.AppendTarget(nil, &t))
		}
	}
	return err
}
