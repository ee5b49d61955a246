package request

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func (*handlers) HandleSearchMessages(context.Context, *work.Job) (*wire.ServerMessage, error) {
	return nil, parley.Unsupported
}
