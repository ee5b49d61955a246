package rest

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/hook"
)

// Hook allows or rejects the sends and edits of users before they are stored. Package node
// creates it. Requests with an API key do not go through it.
type Hook = *hook.Gate

// moderated sends and edits through the hook.
type moderated struct{ api *API }

// send sends a message that has a stream and a number.
func (m moderated) send(ctx context.Context, who parley.Identity, d parley.Draft) (r parley.Receipt, err error) {
	a := m.api
	err = a.opts.Hook.Do(ctx, who, d.Conversation, func(t *hook.Turn) error {
		first, err := t.Send(ctx, &d)
		if err != nil {
			return err
		}
		if first != nil {
			r = *first
			return nil
		}
		if err := a.sessions.Claim(ctx, who, &d); err != nil {
			return err
		}
		return t.Store(ctx, func(ctx context.Context) (parley.Seq, error) {
			r, err = a.service.Send(ctx, who, d)
			return r.Seq, err
		})
	})
	return r, err
}

// sendLetter sends a message that the server numbers. Key is its idempotency key, or empty.
func (m moderated) sendLetter(ctx context.Context, l letter, key string) (r parley.Receipt, err error) {
	a := m.api
	err = a.opts.Hook.Do(ctx, l.from, l.draft.Conversation, func(t *hook.Turn) (err error) {
		r, err = m.stored(ctx, l)
		if !errors.Is(err, parley.ResendUnknown) {
			return err
		}
		if err := t.Unnumbered(ctx, &l.draft, key); err != nil {
			return err
		}
		return t.Store(ctx, func(ctx context.Context) (parley.Seq, error) {
			r, err = a.outboxes.send(ctx, l)
			return r.Seq, err
		})
	})
	return r, err
}

// stored returns the receipt of the message with the same idempotency key, or
// parley.ResendUnknown if there is none. A known key alone proves nothing, because it is written
// before its message.
func (m moderated) stored(ctx context.Context, l letter) (parley.Receipt, error) {
	all := []letter{l}
	if err := m.api.outboxes.keys.find(all, m.api.outboxes.now()); err != nil {
		return parley.Receipt{}, err
	}
	if !all[0].known {
		return parley.Receipt{}, parley.ResendUnknown
	}
	return m.api.service.Repeated(ctx, l.from, &all[0].draft, true, 0)
}

func (m moderated) edit(ctx context.Context, who parley.Identity, c parley.ConversationID, seq parley.Seq, to chat.Revision) error {
	return m.api.opts.Hook.Do(ctx, who, c, func(t *hook.Turn) error { return t.Revise(ctx, seq, to) })
}
