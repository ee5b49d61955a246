package chat

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Invitation lets strangers join a group or follow a channel.
type Invitation struct {
	// Code is what they come with: the conversation and 16 secret bytes, in letters that
	// a URL can hold.
	Code    string
	Expires time.Time // zero for never
	Left    int       // how many may still come by it; 0 for any number
	By      parley.UserID
}

func codeOf(c parley.ConversationID, secret [16]byte) string {
	return base64.RawURLEncoding.EncodeToString(append(c[:], secret[:]...))
}

// parseCode reads a code. What is none is parley.BadInvite.
func parseCode(code string) (c parley.ConversationID, secret [16]byte, err error) {
	b, err := base64.RawURLEncoding.DecodeString(code)
	if err != nil || len(b) != 32 {
		return c, secret, parley.BadInvite
	}
	return parley.ConversationID(b), [16]byte(b[16:]), nil
}

// InvitedTo returns the conversation that a code names, or parley.BadInvite.
func InvitedTo(code string) (parley.ConversationID, error) {
	c, _, err := parseCode(code)
	return c, err
}

// Invite makes a code by which so many strangers may join until a time; 0 and the zero
// time are no bounds. Admins may, and all members of a group with that policy. There are
// at most 16 for a conversation.
func (s *Service) Invite(ctx context.Context, by parley.Identity, c parley.ConversationID, expires time.Time, uses int) (Invitation, error) {
	if uses < 0 || uses > 1<<31-1 {
		return Invitation{}, fmt.Errorf("%w: uses is %d, must be from 0 to %d", parley.BadRequest, uses, 1<<31-1)
	}
	if !expires.IsZero() {
		if rules.Micros(expires) == 0 { // which would mean never
			return Invitation{}, explain(ctx, rules.KindInvite, parley.BadRequest)
		}
		if expires.After(rules.LastTime) {
			expires = rules.LastTime
		}
	}
	if err := s.spareInvitations(ctx, by, c); err != nil {
		return Invitation{}, err
	}
	var secret [16]byte
	s.drawBytes(secret[:])
	b := append(rules.AppendActor(nil, c, by.User), secret[:]...)
	b = rules.AppendU32(rules.AppendU64(b, uint64(rules.Micros(expires))), uint32(uses))
	i := Invitation{codeOf(c, secret), expires.UTC(), uses, by.User}
	return i, s.appendTo(ctx, by, c, rules.KindInvite, b)
}

// Uninvite takes a code back. One that is not there any more is no error.
func (s *Service) Uninvite(ctx context.Context, by parley.Identity, code string) error {
	c, secret, err := parseCode(code)
	if err != nil {
		return err
	}
	if secret == [16]byte{} && c.IsChannel() {
		return fmt.Errorf("%w: a channel's public code cannot be revoked; set its control public to false instead", parley.BadRequest)
	}
	return s.appendTo(ctx, by, c, rules.KindUninvite, append(rules.AppendActor(nil, c, by.User), secret[:]...))
}

// Invitations lists the codes of a conversation, for those who may make some.
func (s *Service) Invitations(ctx context.Context, by parley.Identity, c parley.ConversationID) (list []Invitation, err error) {
	may, now := false, s.now().UnixMicro()
	err = s.ask(ctx, by, c, func(m rules.Member) {
		if may = m.SeesInvites(); !may {
			return
		}
		for n := range m.Row.Invites() {
			if i := m.Row.Invite(n); !i.Over(now) {
				list = append(list, invitation(c, i))
			}
		}
	})
	if err == nil && !may {
		err = parley.NotAllowed
	}
	if err == nil {
		err = loadNamed(ctx, s, list, func(users []parley.UserID, i *Invitation) []parley.UserID { return append(users, i.By) })
	}
	return list, err
}

func invitation(c parley.ConversationID, i rules.Invite) Invitation {
	out := Invitation{Code: codeOf(c, [16]byte(i[:16])), Left: int(i.Left()), By: parley.UserID(i[rules.AtInvitedBy:])}
	if t := i.Expires(); t != 0 {
		out.Expires = rules.TimeOf(t)
	}
	return out
}

// Invited is what a stranger with a code is shown before he joins.
type Invited struct {
	Conversation parley.ConversationID
	Kind         parley.ConversationKind
	Title        string
	Description  string
	Picture      string
	Members      int
}

// LookAt shows what a code leads to.
func (s *Service) LookAt(ctx context.Context, by parley.Identity, code string) (shown Invited, err error) {
	c, secret, err := parseCode(code)
	if err != nil {
		return shown, err
	}
	if err := s.checkInviter(ctx, by.Tenant, c, secret); err != nil {
		return shown, err
	}
	now := s.now().UnixMicro()
	err = s.engine.Look(ctx, s.engine.Partition(by.Tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		row, ok := rules.RowOf(at, by.Tenant)
		if !ok || !row.Admits(secret, now) || row.Present() == 0 && !row.BackendOwned() {
			return
		}
		i := row.Info()
		shown = Invited{c, row.Kind(), i.Title, i.Description, i.Picture, row.Present() + int(row.Followers())}
	})
	if err == nil && shown.Conversation.IsZero() {
		err = parley.BadInvite
	}
	return shown, err
}

// Join makes the user a member by a code, or has him follow a channel. Who is one already
// stays as he is.
func (s *Service) Join(ctx context.Context, by parley.Identity, code string) (parley.ConversationID, error) {
	c, secret, err := parseCode(code)
	if err != nil {
		return c, err
	}
	if p, foreign := s.elsewhere(by.Tenant, c); foreign {
		return c, forward(ctx, s, callJoin, p, joinRequest{by, code})
	}
	if err := s.checkInviter(ctx, by.Tenant, c, secret); err != nil {
		if s.ask(ctx, by, c, func(rules.Member) {}) == nil { // a member's join succeeds with any code
			return c, nil
		}
		return c, err
	}
	return c, s.admitTo(ctx, by.Tenant, c, []parley.UserID{by.User}, func() error {
		return s.appendTo(ctx, by, c, rules.KindJoin, rules.AppendDated(append(rules.AppendActor(nil, c, by.User), secret[:]...)))
	})
}
