package request

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (*handlers) HandleAppendText(context.Context, *work.Job) (*wire.ServerMessage, error) {
	return nil, parley.Unsupported
}

func (*handlers) HandleFinishText(context.Context, *work.Job) (*wire.ServerMessage, error) {
	return nil, parley.Unsupported
}

func (*handlers) HandleStopText(context.Context, *work.Job) (*wire.ServerMessage, error) {
	return nil, parley.Unsupported
}

func (*handlers) HandleGetText(context.Context, *work.Job) (*wire.ServerMessage, error) {
	return nil, parley.Unsupported
}
