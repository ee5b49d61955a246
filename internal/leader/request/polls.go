package request

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (h messages) HandleVoters(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Voters
	var after parley.UserID
	if len(q.Cursor) != 0 && len(q.Cursor) != len(after) {
		return nil, fmt.Errorf("%w: invalid cursor (%d bytes)", parley.BadRequest, len(q.Cursor))
	}
	copy(after[:], q.Cursor)
	users, more, err := h.service.Voters(ctx, j.Who, j.Conversation, parley.Seq(q.Seq), int(q.Option), after, int(q.Limit))
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Voters{}
		for _, u := range users {
			out.Users = append(out.Users, e.Subject(u))
		}
		if more {
			out.Cursor = users[len(users)-1][:]
		}
		return &wire.ServerMessage{Voters: out}
	})
}
