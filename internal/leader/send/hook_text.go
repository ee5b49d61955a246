package send

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// mayShowText reports whether textsOf finds anything in a request. One that removes a text is
// included, so that it does not overtake the request that sets it.
func mayShowText(q *wire.Request) bool {
	return q.React != nil || q.Create != nil || q.Rename != nil || q.Describe != nil || q.SetProfile != nil
}

// textsOf returns the texts in all fields of a request, so that a second field hides nothing.
func textsOf(q *wire.Request) (texts []hook.Text, err error) {
	in := func(id []byte, x hook.Text) {
		if err == nil {
			x.Conversation, err = convert.ConversationID(id)
			texts = append(texts, x)
		}
	}
	if r := q.React; r != nil {
		in(r.Conversation, hook.Text{Action: hook.React, Seq: parley.Seq(r.Seq), Shown: hook.Shown{Emoji: r.Emoji}})
	}
	if r := q.Rename; r != nil {
		in(r.Conversation, hook.Text{Action: hook.Describe, Shown: hook.Shown{Title: r.Title}})
	}
	if r := q.Describe; r != nil {
		shown := hook.Shown{Description: r.GetDescription(), Picture: r.GetPicture(), Metadata: r.GetMetadata()}
		in(r.Conversation, hook.Text{Action: hook.Describe, Shown: shown})
	}
	if r := q.Create; r != nil {
		shown := hook.Shown{Title: r.Title, Metadata: r.Metadata}
		texts = append(texts, hook.Text{Action: hook.Create, Kind: convert.CreatedKind(r), Key: r.Key, Shown: shown})
	}
	if r := q.SetProfile; r != nil {
		texts = append(texts, hook.Text{Action: hook.Profile, Shown: hook.Shown{Name: r.GetName(), Picture: r.GetPicture()}})
	}
	return texts, err
}

// other queues a request for which mayShowText holds, and dispatches it once it is allowed. An
// error is its reply.
func (m moderated) other(q *wire.Request) error {
	q, err := work.Copy(q)
	if err != nil {
		return err
	}
	texts, err := textsOf(q)
	if err != nil {
		return err
	}
	return m.queue(texts[0].Conversation, func(ctx context.Context, t *hook.Turn) (*wire.ServerMessage, error) {
		for _, x := range texts {
			if err := t.Text(ctx, x); err != nil {
				return nil, err
			}
		}
		return nil, m.path.opts.Other(m.session, m.who, q)
	})
}
