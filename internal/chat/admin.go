package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Admin manages the users and conversations of one tenant for the application's backend.
type Admin struct {
	Service *Service
	Tenant  parley.TenantID
}

// Identity is the backend as an actor. With it, the Service methods that change a
// conversation's members, roles, texts, policy or timer need no membership and no role.
func (a Admin) Identity() parley.Identity { return parley.Identity{Tenant: a.Tenant} }

// Add adds members or followers. In a conversation without an owner, one of them becomes the owner.
func (a Admin) Add(ctx context.Context, c parley.ConversationID, users ...parley.UserID) error {
	s, ownerless := a.Service, false
	added := s.Add(ctx, a.Identity(), c, users...) // a channel may have taken some of them despite an error
	err := s.lookRow(ctx, a.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		ownerless = row.Present() == 0 && row.Followers() > 0 && !row.BackendOwned()
	})
	if ownerless { // suspended users are tried last
		first := max(s.firstActive(ctx, users), 0)
		users = slices.Concat(users[first:], users[:first])
	}
	for i := 0; ownerless && i < len(users); i++ {
		err = s.SetRole(ctx, a.Identity(), c, users[i], parley.RoleOwner)
		ownerless = errors.Is(err, parley.NotMember)
	}
	return cmp.Or(added, err)
}

// ListedUser is an entry of Admin.Users.
type ListedUser struct {
	ID      parley.UserID
	Subject string
	Created time.Time
	Profile Profile

	Suspended bool
}

// Users lists up to limit users after the given one, or from the start for the zero ID.
// The order is stable but has no meaning. A short page is the last one. Like Conversations,
// it covers the partitions of this shard.
func (a Admin) Users(after parley.UserID, limit int) (page []ListedUser) {
	s, first := a.Service, 0
	if !after.IsZero() {
		first = int(s.place(after))
	}
	for p := first; p < s.engine.Partitions() && len(page) < limit; p++ {
		var found []ListedUser
		s.engine.View(parley.PartitionID(p), func(v *engine.View) {
			v.Each(rules.TableUser, func(k engine.Key, slot *engine.Slot) {
				if u := slot.Row().(*rules.User); u.Tenant == a.Tenant && (p != first || rules.CompareUsers(k.A, after) > 0) {
					found = append(found, ListedUser{ID: k.A, Subject: u.Subject, Created: rules.TimeOf(u.Created), Suspended: u.Suspended})
				}
			})
		})
		slices.SortFunc(found, func(a, b ListedUser) int { return rules.CompareUsers(a.ID, b.ID) })
		page = append(page, found[:min(len(found), limit-len(page))]...)
	}
	for i := range page {
		page[i].Profile, _ = s.Profile(page[i].ID)
	}
	return page
}

// Conversations lists up to limit conversations from a cursor, which is empty at the start
// and at the end. The order is stable but has no meaning. Any page can be short or empty.
func (a Admin) Conversations(ctx context.Context, cursor []byte, limit int) (page []parley.ConversationID, next []byte, err error) {
	var after *engine.Position
	if len(cursor) > 0 {
		d := rules.Decoder{Rest: cursor}
		after = &engine.Position{Partition: parley.PartitionID(d.U16()), Conversation: d.Conversation()}
		if !d.Whole() || int(after.Partition) >= a.Service.engine.Partitions() {
			return nil, nil, fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)
		}
	}
	found, end, err := engine.Scan(ctx, a.Service.engine, after, limit, func(row []byte) bool {
		return row[0] == rules.ConversationVersion && rules.Conversation(row).Tenant() == a.Tenant && !rules.Conversation(row).Dormant() &&
			!rules.Conversation(row).Deleted()
	})
	for _, p := range found {
		if !rules.HoldsCopies(p.Conversation) {
			page = append(page, p.Conversation)
		}
	}
	if end != nil {
		next = append(rules.AppendU16(nil, uint16(end.Partition)), end.Conversation[:]...)
	}
	return page, next, err
}

// lookRow shows a conversation's row to f. If the tenant has no such conversation, it
// returns parley.NotMember.
func (s *Service) lookRow(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID, f func(row rules.Conversation, last parley.Seq),
) error {
	found := false
	err := s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		var row rules.Conversation
		row, found = rules.RowOf(at, tenant)
		if found {
			f(row, at.Last())
		}
	})
	if err == nil && !found {
		return parley.NotMember
	}
	return err
}

// SetMetadata replaces a conversation's metadata; an empty text removes it. Whoever can
// rename a group or channel can do this. In a direct conversation only the backend can.
func SetMetadata(ctx context.Context, s *Service, by parley.Identity, c parley.ConversationID, metadata string) error {
	if metadata == "{}" {
		metadata = ""
	}
	if err := s.checkMetadata(metadata); err != nil {
		return err
	}
	body := append(rules.AppendActor(nil, c, by.User), rules.DescribeMetadata)
	return s.appendTo(ctx, by, c, rules.KindDescribe, rules.AppendLongText(body, metadata))
}
