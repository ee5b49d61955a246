package hook

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// ShowsUnchecked reports whether readers may see a user's streamed reply before the endpoint has.
// It is true for a nil gate.
func (g *Gate) ShowsUnchecked() bool {
	return g == nil || g.endpoint.opts.LiveText
}

// End checks a streamed reply as a new message with its final text, and stores it if it is allowed.
func (t *Turn) End(ctx context.Context, seq parley.Seq, end chat.Ending) error {
	replies := chat.Streamed{Service: t.gate.service}
	m, repeat, err := replies.Screen(ctx, t.who, t.conversation, seq, end.Text)
	if err != nil || repeat {
		return err
	}
	d := parley.Draft{Kind: m.Kind, Body: m.Body, Extras: m.Extras}
	d.Streaming = false
	if err := t.askSend(ctx, &d, fmt.Appendf(nil, "finish %d", seq)); err != nil {
		return err
	}
	return t.Store(ctx, func(ctx context.Context) (parley.Seq, error) {
		return seq, replies.End(ctx, t.who, t.conversation, seq, end)
	})
}
