package streaming

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// HandleAppendText answers wire.AppendText.
func (x *Replies) HandleAppendText(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.AppendText
	size, stop, err := x.Append(ctx, j.Who, j.Conversation, parley.Seq(q.Seq), int(q.Offset), q.Text)
	return &wire.ServerMessage{Appended: &wire.Appended{Size: uint32(size), Stop: stop}}, err
}

// HandleFinishText answers wire.FinishText on a server without a moderation hook.
func (x *Replies) HandleFinishText(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.FinishText
	return work.Done(x.End(ctx, j.Who, j.Conversation, parley.Seq(q.Seq), chat.Ending{Text: []byte(q.Text), Failed: q.Failed}))
}

// HandleStopText answers wire.StopText.
func (x *Replies) HandleStopText(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	return work.Done(x.Stop(ctx, j.Who, j.Conversation, parley.Seq(j.Request.StopText.Seq)))
}

// HandleGetText answers wire.GetText.
func (x *Replies) HandleGetText(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.GetText
	text, err := x.Text(ctx, j.Who, j.Conversation, parley.Seq(q.Seq))
	return &wire.ServerMessage{TextPart: &wire.TextPart{Conversation: q.Conversation, Seq: q.Seq, Text: text}}, err
}
