package request

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (h messages) HandleAnnotate(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Annotate
	seq, typ := parley.Seq(q.Seq), parley.AnnotationType(q.Type)
	switch {
	case wire.AnnotationType_name[int32(q.Type)] == "":
		return nil, fmt.Errorf("%w: annotation type %d is unknown", parley.BadRequest, q.Type)
	case len(q.Data) > 0 && len(q.Value) > 0:
		return nil, fmt.Errorf("%w: an annotation has either value or data", parley.BadRequest)
	case len(q.Data) > 0:
		return work.Done(chat.Groups{Service: h.service}.Annotate(ctx, j.Who, j.Conversation, seq, typ, q.Data))
	}
	return work.Done(h.service.Annotate(ctx, j.Who, j.Conversation, seq, typ, q.Value))
}

func (h messages) HandlePinnedMessages(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	list, err := h.service.PinnedMessages(ctx, j.Who, j.Conversation, j.Request.PinnedMessages.Cursor)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage { return e.MessageList(j.Conversation, &list) })
}
