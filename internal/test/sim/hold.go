package sim

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// The hold command of docs/internals/format/holds.md.
const (
	kindHold = 101
	holdSize = 16 + 16 + 1
)

func (g *guests) hold(ctx context.Context, s *chat.Service, c parley.ConversationID, on bool) error {
	delete(g.holds, c)
	err := chat.Admin{Service: s}.Hold(ctx, c, on)
	if g.heard(err) {
		g.holds[c] = on
	}
	return err
}

// releaseAll lets an erasure end that waits for a hold.
func (g *guests) releaseAll(ctx context.Context, s *chat.Service) error {
	for _, c := range g.ids {
		if conv, err := s.Inspect(ctx, parley.DefaultTenant, c); err != nil || !conv.Controls.Hold {
			continue
		}
		if err := g.hold(ctx, s, c, false); err != nil {
			return err
		}
	}
	return nil
}

func (g *guests) checkHolds(m *verify.Model) error {
	for _, c := range g.ids {
		if want, ok := g.holds[c]; ok && m.Conversations[c].Controls.Hold != want {
			return fmt.Errorf("%v: hold=%v was acknowledged and is undone", c, want)
		}
	}
	return nil
}
