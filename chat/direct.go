package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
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
	cmds := make([]engine.Command, len(pairs))
	var users []parley.UserID
	for i, pair := range pairs {
		if pair[0] == pair[1] || pair[0].IsZero() || pair[1].IsZero() {
			return fmt.Errorf("%w: a direct conversation needs two different users", parley.BadRequest)
		}
		users = append(users, pair[:]...)
		id := parley.DirectConversation(tenant, pair[0], pair[1])
		cmds[i] = engine.Command{
			Partition: s.engine.Partition(tenant, id), Kind: kindCreate, Version: commandVersion, Tenant: tenant,
			Body: appendCreate(nil, id, pair[0], parley.Direct, "", pair[1:]),
		}
	}
	return s.fence.pass(users, func() error { return s.appendAll(ctx, cmds) })
}
