package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// CreateDirects makes the conversations between pairs of users of a tenant, or
// finds them, all in one batch of the log: for those who bring many at once, as
// an import does. The first of each pair is its actor. Of the pairs named here
// none is made if one is no pair; where apply refuses some, the others stand and
// the error is the first refusal.
func (s *Service) CreateDirects(ctx context.Context, tenant parley.TenantID, pairs ...[2]parley.UserID) error {
	if len(pairs) == 0 {
		return nil
	}
	for _, pair := range pairs {
		if pair[0] == pair[1] || pair[0].IsZero() || pair[1].IsZero() {
			return fmt.Errorf("%w: a direct conversation needs two different users", parley.BadRequest)
		}
	}
	if s.shards == nil {
		return s.createDirects(ctx, tenant, pairs)
	}
	place := func(pair [2]parley.UserID) parley.PartitionID {
		return s.engine.Partition(tenant, parley.DirectConversation(tenant, pair[0], pair[1]))
	}
	return shard.Scatter(ctx, s.peers, callDirects, pairs, place, func(some [][2]parley.UserID) directsRequest { return directsRequest{tenant, some} }, nil)
}

// createDirects makes conversations of this shard.
func (s *Service) createDirects(ctx context.Context, tenant parley.TenantID, pairs [][2]parley.UserID) error {
	cmds := make([]engine.Command, len(pairs))
	var users []parley.UserID
	for i, pair := range pairs {
		users = append(users, pair[:]...)
		id := parley.DirectConversation(tenant, pair[0], pair[1])
		cmds[i] = engine.Command{
			Partition: s.engine.Partition(tenant, id), Kind: rules.KindCreate, Version: rules.CommandVersion, Tenant: tenant,
			Body: rules.AppendCreate(nil, id, pair[0], parley.Direct, "", pair[1:]),
		}
	}
	if s.shards != nil {
		list := make([]enrolment, len(users))
		for i, u := range users {
			list[i] = enrolment{u, cmds[i/2].Partition}
		}
		if err := s.shards.enrol(ctx, list); err != nil {
			return err
		}
	}
	return s.pass(users, func() error { return s.appendAll(ctx, cmds) })
}
