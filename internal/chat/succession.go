package chat

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Apply finds a conversation its next owner without knowing who is suspended. Where it would leave
// only suspended owners, the server makes another member an owner, in the name of the backend.
// It does so before an owner's removal, so that a crash does no harm, and checks again afterwards,
// because other commands may have come between.

// firstActive returns the index of the first user who is not suspended, or -1. A user whose home
// does not answer counts as active, because that must not keep anybody in a conversation.
func (s *Service) firstActive(ctx context.Context, users []parley.UserID) int {
	return slices.IndexFunc(users, func(u parley.UserID) bool {
		suspended, _ := s.suspended(ctx, u)
		return !suspended
	})
}

// heirsOf returns the members of at least a role who could succeed an owner, in the order of
// succession. It returns none if the user is not an owner.
func (s *Service) heirsOf(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID, owner parley.UserID, least parley.Role,
) (heirs []parley.UserID, err error) {
	err = s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		if m := row.Member(owner); m.None() || m.Role() != parley.RoleOwner || row.BackendOwned() {
			return
		}
		for _, m := range row.Heirs(owner) {
			if m.Role() >= least {
				heirs = append(heirs, m.User())
			}
		}
	})
	if errors.Is(err, parley.NotMember) { // apply says so
		return nil, nil
	}
	return heirs, err
}

// appointHeir finds an owner's first heir who is not suspended, and reports whether there is one. It makes them an
// owner, unless the owner is leaving and apply would choose them anyway.
func (s *Service) appointHeir(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID, owner parley.UserID, leaving bool,
) (found bool, err error) {
	const tries = 3 // the heir may leave at the same time
	for range tries {
		heirs, err := s.heirsOf(ctx, tenant, c, owner, parley.RoleMember)
		i := s.firstActive(ctx, heirs)
		if err != nil || i < 0 || (i == 0 && leaving) {
			return i == 0, cmp.Or(err, ctx.Err())
		}
		err = s.SetRole(ctx, parley.Identity{Tenant: tenant}, c, heirs[i], parley.RoleOwner)
		if !errors.Is(err, parley.NotMember) {
			return err == nil, err
		}
	}
	return false, nil
}

// mayStepDown reports false for an owner whose fellow owners are all suspended.
func (s *Service) mayStepDown(ctx context.Context, by parley.Identity, c parley.ConversationID) (bool, error) {
	owners, err := s.heirsOf(ctx, by.Tenant, c, by.User, parley.RoleOwner)
	return len(owners) == 0 || s.firstActive(ctx, owners) >= 0, err
}

// staff has the roles of a conversation's owners and admins.
type staff map[parley.UserID]parley.Role

func (roles staff) owners() (owners []parley.UserID) {
	for u, role := range roles {
		if role == parley.RoleOwner {
			owners = append(owners, u)
		}
	}
	slices.SortFunc(owners, rules.CompareUsers)
	return owners
}

func (s *Service) staffOf(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (staff, error) {
	roles := staff{}
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		for i := range row.Members() {
			if m := row.Place(i); m.Role() > parley.RoleMember {
				roles[m.User()] = m.Role()
			}
		}
	})
	if errors.Is(err, parley.NotMember) { // apply says so
		return roles, nil
	}
	return roles, err
}

// repairOwners follows a command about some users, and is given the staff before it. It acts if all owners are
// suspended, and one of them is new or one of the users was an owner. Then the first heir who is not suspended
// becomes an owner, and a new suspended owner gets their earlier role back.
func (s *Service) repairOwners(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID, before staff, users ...parley.UserID,
) error {
	after, err := s.staffOf(ctx, tenant, c)
	if err != nil {
		return err
	}
	wasOwner := func(u parley.UserID) bool { return before[u] == parley.RoleOwner }
	owners := after.owners()
	inherited := slices.DeleteFunc(slices.Clone(owners), wasOwner)
	concerned := len(inherited) > 0 || slices.ContainsFunc(users, wasOwner)
	if !concerned || len(owners) == 0 || s.firstActive(ctx, owners) >= 0 {
		return nil
	}
	if found, err := s.appointHeir(ctx, tenant, c, owners[0], false); err != nil || !found {
		return err
	}
	for _, u := range inherited {
		err := s.SetRole(ctx, parley.Identity{Tenant: tenant}, c, u, cmp.Or(before[u], parley.RoleMember))
		if err != nil && !errors.Is(err, parley.NotMember) {
			return err
		}
	}
	return nil
}
