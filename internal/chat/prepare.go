package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// prepare runs on a conversation's shard before a command is appended, whichever shard has made it.
// It enforces what apply cannot know.
func (s *Service) prepare(ctx context.Context, tenant parley.TenantID, kind uint8, body []byte) (parley.Code, error) {
	if kind != rules.KindRemove && kind != rules.KindRole {
		return parley.OK, nil
	}
	d := rules.Decoder{Rest: body}
	c, by := d.Conversation(), parley.Identity{Tenant: tenant, User: d.User()}
	allowed, err := true, error(nil)
	switch kind {
	case rules.KindRemove:
		if who := d.User(); by.User.IsZero() || (who == by.User && s.mayLeave(ctx, by, c)) { // nobody else can remove an owner
			_, err = s.appointHeir(ctx, tenant, c, who, true)
		}
	case rules.KindRole:
		if who, role := d.User(), parley.Role(d.U8()); who == by.User && (role == parley.RoleMember || role == parley.RoleAdmin) {
			allowed, err = s.mayStepDown(ctx, by, c)
		}
	}
	if err == nil && !allowed {
		return parley.NotAllowed, nil
	}
	return parley.OK, err
}

// ownersCheck returns what must run after a command has succeeded, if it could leave a conversation only suspended owners.
func (s *Service) ownersCheck(ctx context.Context, tenant parley.TenantID, kind uint8, body []byte) (check func() error, err error) {
	if kind != rules.KindRemove && kind != rules.KindRole {
		return nil, nil
	}
	d := rules.Decoder{Rest: body}
	c, by, who := d.Conversation(), d.User(), d.User()
	removes := kind == rules.KindRemove && (who == by || by.IsZero())
	stepsDown := kind == rules.KindRole && who == by
	if !removes && !stepsDown {
		return nil, nil
	}
	before, err := s.staffOf(ctx, tenant, c)
	return func() error { return s.repairOwners(ctx, tenant, c, before, who) }, err
}

// mayLeave reports false for a member whom the conversation's permissions keep in it.
func (s *Service) mayLeave(ctx context.Context, by parley.Identity, c parley.ConversationID) bool {
	may := true // after an error, apply decides
	_ = s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		m := row.Member(by.User)
		may = m.None() || m.May(parley.MayLeave)
	})
	return may
}
