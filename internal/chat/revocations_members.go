package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A restore does not replay memberships step by step, because it lacks the steps that have given access.
// It lowers each member to where the list has last seen them.

// standing is the result of the entries about one member of one conversation.
type standing struct {
	entry *revocation.Entry // that has decided it
	role  parley.Role       // 0 for a user who is out
}

// expelled reports whether someone else has removed the member.
func (m *standing) expelled() bool { return m.role == 0 && m.entry.Value != revocation.Left }

// standings takes the entries about the members of one conversation, in order.
func standings(entries []*revocation.Entry) (all []standing) {
	index := make(map[[16]byte]int)
	for _, e := range entries {
		i, seen := index[e.Target]
		if !seen {
			i, index[e.Target] = len(all), len(all)
			all = append(all, standing{role: parley.RoleOwner})
		}
		switch {
		case e.Kind == revocation.Removal:
			all[i] = standing{e, 0}
		case e.Kind == revocation.Rejoin:
			all[i] = standing{e, parley.RoleMember}
		case all[i].role != 0:
			all[i] = standing{e, parley.Role(e.Value)}
		}
	}
	return all
}

// lowerMembers repeats the entries about the members of one conversation.
func (r *repetition) lowerMembers(ctx context.Context, entries []*revocation.Entry) error {
	all, first := standings(entries), entries[0]
	var roles staff
	if err := r.try(ctx, first, func() (err error) {
		roles, err = r.s.staffOf(ctx, first.Tenant, first.Of)
		return err
	}); err != nil {
		return err
	}
	// Owners come last. Among them the last may have to stay, so that should be one who was not expelled.
	rank := func(m standing) int {
		if roles[m.entry.Target] != parley.RoleOwner {
			return 0
		}
		return 2 - int(one(m.expelled()))
	}
	slices.SortStableFunc(all, func(a, b standing) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.entry.At, b.entry.At))
	})
	for _, m := range all {
		has := roles[m.entry.Target]
		if m.role != 0 && m.role >= has {
			continue
		}
		if err := r.try(ctx, m.entry, func() error {
			if has == parley.RoleOwner {
				return r.lowerOwner(ctx, m, all)
			}
			return r.lower(ctx, m)
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *repetition) lower(ctx context.Context, m standing) error {
	backend := parley.Identity{Tenant: m.entry.Tenant}
	if m.role == 0 {
		return r.s.Remove(ctx, backend, m.entry.Of, m.entry.Target)
	}
	return r.s.SetRole(ctx, backend, m.entry.Of, m.entry.Target, m.role)
}

// lowerOwner hands a conversation to a member who owned it later, if it would have no owner. Without such
// a member the owner stays, unless they were expelled: keeping them out matters more than who inherits.
func (r *repetition) lowerOwner(ctx context.Context, m standing, all []standing) error {
	e, needed := m.entry, false
	err := r.s.lookRow(ctx, e.Tenant, e.Of, func(row rules.Conversation, _ parley.Seq) {
		heirs := row.Heirs(e.Target)
		promotesHeir := len(heirs) > 0 && heirs[0].Role() != parley.RoleOwner
		lacksHeir := len(heirs) == 0 && (m.role != 0 || row.Followers() > 0)
		needed = promotesHeir || lacksHeir
		needed = needed && !row.BackendOwned()
	})
	for i := 0; err == nil && needed && i < len(all); i++ {
		if all[i].role != parley.RoleOwner {
			continue
		}
		err = r.s.SetRole(ctx, parley.Identity{Tenant: e.Tenant}, e.Of, all[i].entry.Target, parley.RoleOwner)
		needed = err != nil
		if errors.Is(err, parley.NotMember) {
			err = nil
		}
	}
	switch {
	case err != nil:
		return err
	case !needed:
		return r.lower(ctx, m)
	case !m.expelled():
		r.lost = append(r.lost, e.Describe()+": the user is still the owner, because no later owner is a member in the restored data")
		return nil
	}
	if err := r.lower(ctx, m); err != nil {
		return err
	}
	r.lost = append(r.lost, fmt.Sprintf("choice of a new owner at the %s: no later owner is a member in the restored data, "+
		"so another member has inherited the role", e.Describe()))
	return nil
}
