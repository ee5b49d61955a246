package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// PublicCode returns the invitation code that a channel accepts while it is public.
func PublicCode(c parley.ConversationID) string { return codeOf(c, [16]byte{}) }

// JoinRoom has a user follow the public channel with an external ID. Any other conversation
// gives a stranger parley.BadInvite, as one that does not exist.
func (s *Service) JoinRoom(ctx context.Context, by parley.Identity, externalID string) (parley.ConversationID, error) {
	c, err := FindExternal(ctx, s, by.Tenant, externalID)
	if err == nil {
		_, err = s.Join(ctx, by, PublicCode(c))
	}
	if errors.Is(err, parley.NotMember) || errors.Is(err, parley.BadInvite) {
		err = fmt.Errorf("%w: no public channel has this external ID", parley.BadInvite)
	}
	if err != nil {
		return parley.ConversationID{}, err
	}
	return c, nil
}

// checkRoomControls applies Options.OwnerRooms to a user's change. They can repeat what the backend has set,
// and give back what an owner has withdrawn.
func (s *Service) checkRoomControls(ctx context.Context, by parley.Identity, c parley.ConversationID, to *ControlChange) error {
	if by.User.IsZero() || s.opts.OwnerRooms || !c.IsChannel() {
		return nil
	}
	st, err := s.State(ctx, by, c)
	if err != nil {
		return err
	}
	var withdrawn parley.Permissions
	if err := s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) { withdrawn = row.Withdrawn() }); err != nil {
		return err
	}
	changes := to.Public != nil && *to.Public != st.Controls.Public
	for p, role := range to.Permissions {
		gives := role == parley.RoleMember && rules.FollowerPermissions.Has(p) && st.Controls.Permissions[p] != role
		changes = changes || (gives && !withdrawn.Has(p))
	}
	if changes {
		return fmt.Errorf("%w: only the application's backend can change public or let followers write, "+
			"unless the server runs with --owner-rooms", parley.NotAllowed)
	}
	return nil
}

// MaySignal is MaySend for typing and for stopping a streamed reply, which affect all readers. A room's followers can do neither.
func (s *Service) MaySignal(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	if err := s.MaySend(ctx, by, c); err != nil || !c.IsChannel() {
		return err
	}
	follows := false
	err := s.ask(ctx, by, c, func(m rules.Member) { follows = m.Row.Alone() })
	if follows {
		return parley.NotAllowed
	}
	return err
}

// addStaff completes a page of a room.
func (s *Service) addStaff(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, page *Page) error {
	return s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		for i := range row.Members() {
			if m := row.Place(i); m.Role() != 0 {
				page.Staff = append(page.Staff, m.User())
			}
		}
	})
}

// addBanned completes a page of a room that has its items. A banned user could otherwise go on writing by changing their name.
func (s *Service) addBanned(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, page *Page) error {
	now := s.now().UnixMicro()
	return s.engine.Look(ctx, s.engine.Partition(tenant, c), rules.BansOf(c), func(_ *engine.View, at *engine.Conversation) {
		for i := range page.Items {
			if u := page.Items[i].Message.From; rules.AnyBannedIn(at, now, u) && !slices.Contains(page.Banned, u) {
				page.Banned = append(page.Banned, u)
			}
		}
	})
}

// abandonRoom removes a channel's last admin without a successor if its followers can be strangers, and reports whether that is so.
func (s *Service) abandonRoom(ctx context.Context, who parley.Identity, c parley.ConversationID) (open bool, err error) {
	err = s.lookRow(ctx, who.Tenant, c, func(row rules.Conversation, _ parley.Seq) { open = row.Open() || row.Withdrawn() != 0 })
	if err != nil || !open {
		return false, err
	}
	by := parley.Identity{Tenant: who.Tenant} // as the backend, in case leaving is forbidden
	return true, s.appendTo(ctx, by, c, rules.KindRemove, rules.AppendAfterBlock(rules.AppendRemove(nil, c, by.User, who.User)))
}

// RoomMessagesOf reads a page from a sequence on, and keeps only what a user has written. It serves the export
// of a user who has left a room, and can no longer read it. Page.Last is their last message, or 0.
func (a Admin) RoomMessagesOf(ctx context.Context, c parley.ConversationID, u parley.UserID, from parley.Seq) (Page, error) {
	want := parley.SeqRange{From: cmp.Or(from, 1)}
	err := a.Service.lookUser(ctx, parley.Identity{Tenant: a.Tenant, User: u}, c, func(x userRows) {
		if m := x.author(); !m.None() && (m.Row.Alone() || x.row.Open()) {
			want.To = m.LastOwn()
		}
	})
	if err != nil || want.Empty() {
		return Page{}, err
	}
	page, err := a.Service.InspectMessages(ctx, a.Tenant, c, want, PageMax, false)
	page.Last, page.Items = want.To, slices.DeleteFunc(page.Items, func(it Item) bool { return it.Withheld != 0 || it.Message.From != u })
	return page, err
}
