package request

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (h messages) HandleThread(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Thread
	page, err := h.service.Thread(ctx, j.Who, j.Conversation, parley.Seq(q.Root), actions.OpenRange(q.From, q.To), int(q.Limit), q.Backward)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage { return e.ThreadPage(j.Conversation, &page) })
}

func (h messages) HandleThreads(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Threads
	list, err := h.service.Threads(ctx, j.Who, j.Conversation, q.Cursor, int(q.Limit))
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage { return e.MessageList(j.Conversation, &list) })
}

func (h messages) HandleFollowThread(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.FollowThread
	return work.Done(h.service.FollowThread(ctx, j.Who, j.Conversation, parley.Seq(q.Root), !q.Off))
}
