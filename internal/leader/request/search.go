package request

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/search"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// SearchPool has the limits of the workers that message searches have to themselves, so that they
// never hold up another request. A user's searches wait for each other.
var SearchPool = work.Options{Workers: 16, QueueMax: 64, UserQueueMax: 4, UserWorkers: 1}

func (h messages) HandleSearchMessages(ctx context.Context, j *work.Job) (_ *wire.ServerMessage, err error) {
	w := j.Request.SearchMessages
	if w.Kind < 0 || w.Kind > wire.Kind_KIND_SYSTEM || w.Since < 0 || w.Until < 0 {
		return nil, fmt.Errorf("%w: unknown kind, or a negative time", parley.BadRequest)
	}
	q := search.Query{By: j.Who, Text: w.Query, Kind: parley.Kind(w.Kind), Archive: w.Archive, Cursor: w.Cursor, Limit: int(w.Limit)}
	for _, k := range w.Kinds {
		if k <= 0 || k > wire.Kind_KIND_SYSTEM {
			return nil, fmt.Errorf("%w: unknown kind %d", parley.BadRequest, k)
		}
		if !slices.Contains(q.Kinds, parley.Kind(k)) {
			q.Kinds = append(q.Kinds, parley.Kind(k))
		}
	}
	if w.Since != 0 {
		q.Since = time.UnixMicro(w.Since).UTC()
	}
	if w.Until != 0 {
		q.Until = time.UnixMicro(w.Until).UTC()
	}
	if len(w.Conversation) > 0 {
		q.Conversation, err = convert.ConversationID(w.Conversation)
		if err != nil {
			return nil, err
		} else if q.Conversation.IsZero() { // it would mean all
			return nil, parley.NotMember
		}
	}
	if w.Sender != "" {
		q.Sender, err = actions.User(h.service, j.Who.Tenant, w.Sender)
		if err != nil {
			return nil, err
		}
	}
	page, err := search.Messages(ctx, h.service, q)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.SearchPage{Cursor: page.Cursor, Archived: page.Archived, Unavailable: page.Unavailable, Reached: page.Reached}
		for i := range page.Encrypted {
			out.Encrypted = append(out.Encrypted, page.Encrypted[i][:])
		}
		for i := range page.Hits {
			hit := &page.Hits[i]
			m := &wire.Message{Conversation: hit.Message.Conversation[:]}
			e.Message(m, &hit.Message)
			out.Hits = append(out.Hits, &wire.Hit{Message: m, Text: hit.Text, Ranges: hit.Ranges})
		}
		return &wire.ServerMessage{SearchPage: out}
	})
}
