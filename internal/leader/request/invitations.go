package request

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/wire"
)

// invitations handles the requests about invitation codes.
type invitations struct {
	service       *chat.Service
	conversations conversations
}

func (h invitations) create(ctx context.Context, who parley.Identity, q *wire.Invite) (*wire.ServerMessage, error) {
	c, err := convert.ConversationID(q.Conversation)
	if err != nil {
		return nil, err
	}
	var expires time.Time
	if q.Expires != 0 {
		expires = time.UnixMicro(q.Expires)
	}
	i, err := h.service.Invite(ctx, who, c, expires, int(q.Uses))
	if err != nil {
		return nil, err
	}
	return h.reply(ctx, i)
}

func (h invitations) list(ctx context.Context, who parley.Identity, q *wire.ListInvites) (*wire.ServerMessage, error) {
	c, err := convert.ConversationID(q.Conversation)
	if err != nil {
		return nil, err
	}
	list, err := h.service.Invitations(ctx, who, c)
	if err != nil {
		return nil, err
	}
	return h.reply(ctx, list...)
}

func (h invitations) reply(ctx context.Context, list ...chat.Invitation) (*wire.ServerMessage, error) {
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Invites{}
		for _, i := range list {
			out.Invites = append(out.Invites, &wire.InviteCode{Code: i.Code, Expires: convert.Micros(i.Expires), Left: uint32(i.Left), By: e.Subject(i.By)})
		}
		return &wire.ServerMessage{Invites: out}
	})
}

func (h invitations) preview(ctx context.Context, who parley.Identity, q *wire.LookAtInvite) (*wire.ServerMessage, error) {
	i, err := h.service.LookAt(ctx, who, q.Code)
	return &wire.ServerMessage{Invited: &wire.Invited{
		Conversation: i.Conversation[:], Kind: wire.ConversationKind(i.Kind), Title: i.Title,
		Description: i.Description, Picture: i.Picture, Members: uint32(i.Members),
	}}, err
}

func (h invitations) join(ctx context.Context, who parley.Identity, q *wire.Join) (*wire.ServerMessage, error) {
	c, err := h.service.Join(ctx, who, q.Code)
	if err != nil {
		return nil, err
	}
	return h.conversations.state(ctx, who, c)
}
