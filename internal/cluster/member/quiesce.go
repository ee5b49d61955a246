package member

import (
	"context"

	"github.com/parleychat/parley/internal/shard"
)

// quiesce implements peer.ServerOptions.Quiesce.
func (h *Host) quiesce(ctx context.Context, id shard.ID) (resume func()) {
	if m := h.Member(id); m != nil {
		if s := m.open.Load(); s != nil {
			if store, ok := s.store.(interface{ Quiesce(context.Context) func() }); ok {
				return store.Quiesce(ctx)
			}
		}
	}
	return func() {}
}
