package request

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (h conversations) HandleControl(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	to, err := convert.ControlChange(j.Request.Control)
	if err != nil {
		return nil, err
	}
	return work.Done(h.service.Control(ctx, j.Who, j.Conversation, to))
}

func (h conversations) HandleSilence(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Silence
	u, err := actions.User(h.service, j.Who.Tenant, q.User)
	if err != nil {
		return nil, err
	}
	var until time.Time
	if q.Until != 0 {
		until = time.UnixMicro(q.Until)
	}
	return work.Done(h.service.Silence(ctx, j.Who, j.Conversation, u, until))
}
