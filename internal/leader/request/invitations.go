package request

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// invitations handles the requests about invitation codes.
type invitations struct {
	service       *chat.Service
	conversations conversations
}

func (h invitations) HandleInvite(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Invite
	var expires time.Time
	if q.Expires != 0 {
		expires = time.UnixMicro(q.Expires)
	}
	i, err := h.service.Invite(ctx, j.Who, j.Conversation, expires, int(q.Uses))
	if err != nil {
		return nil, err
	}
	return h.reply(ctx, i)
}

func (h invitations) HandleTakeBackInvite(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	return work.Done(h.service.Uninvite(ctx, j.Who, j.Request.TakeBackInvite.Code))
}

func (h invitations) HandleInvites(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	list, err := h.service.Invitations(ctx, j.Who, j.Conversation)
	if err != nil {
		return nil, err
	}
	return h.reply(ctx, list...)
}

func (h invitations) reply(ctx context.Context, list ...chat.Invitation) (*wire.ServerMessage, error) {
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Invites{}
		for _, i := range list {
			out.Invites = append(out.Invites, &wire.InviteCode{
				Code:    i.Code,
				Expires: convert.Micros(i.Expires),
				Left:    uint32(i.Left),
				By:      e.Subject(i.By),
			})
		}
		return &wire.ServerMessage{Invites: out}
	})
}

func (h invitations) HandleLookAtInvite(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	i, err := h.service.LookAt(ctx, j.Who, j.Request.LookAtInvite.Code)
	return &wire.ServerMessage{Invited: &wire.Invited{
		Conversation: i.Conversation[:], Kind: wire.ConversationKind(i.Kind), Title: i.Title,
		Description: i.Description, Picture: i.Picture, Members: uint32(i.Members),
	}}, err
}

func (h invitations) HandleJoin(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Join
	join, name := h.service.Join, q.Code
	if q.Code == "" && q.ExternalId != "" {
		join, name = h.service.JoinRoom, q.ExternalId
	}
	c, err := join(ctx, j.Who, name)
	if err != nil {
		return nil, err
	}
	return h.conversations.state(ctx, j.Who, c)
}
