package request

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/textcut"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/badge"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/deliver"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// lists handles the requests about all of a user's conversations on this shard. The gateway merges
// the replies of several shards.
type lists struct {
	service  *chat.Service
	audience *deliver.Audience
	badges   *badge.Cache
}

const (
	// statesBytesMax keeps a page of conversations within a session's outbox, even if the JSON
	// subprotocol escapes every byte as six.
	statesBytesMax = 160 << 10

	// PreviewMax is how many bytes of the last message's text a list shows.
	PreviewMax = 400
	// previewUsers is how many of an event's users it shows.
	previewUsers = 20
)

// fitted reads a page again with half the limit while it is too large.
func fitted(limit int, page func(limit int) (*wire.ServerMessage, error)) (*wire.ServerMessage, error) {
	for ; ; limit /= 2 {
		if m, err := page(limit); err != nil || limit == 1 || m.SizeVT() <= statesBytesMax {
			return m, err
		}
	}
}

func (h lists) HandleSync(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who := j.Request.Sync, j.Who
	limit := int(q.Limit)
	if limit <= 0 || limit > chat.SyncMax {
		limit = chat.SyncMax
	}
	return fitted(limit, func(limit int) (_ *wire.ServerMessage, err error) {
		var page chat.SyncPage
		h.audience.Sync(who.User, func(follow func([]parley.ConversationID)) {
			page, err = h.service.SyncLive(ctx, who, q.Cursor, limit, follow)
		})
		if err != nil {
			return nil, err
		}
		return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
			out := &wire.SyncPage{
				Cursor: page.Cursor, More: page.More, Authoritative: page.Authoritative,
				Incarnation: uint64(page.Incarnation), States: make([]*wire.State, len(page.Conversations)),
			}
			for i := range page.Conversations {
				out.States[i] = e.State(&page.Conversations[i])
			}
			return &wire.ServerMessage{SyncPage: out}
		})
	})
}

func (h lists) HandleList(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.List
	limit := int(min(q.Limit, chat.ListMax))
	if limit == 0 {
		limit = chat.ListUsual
	}
	return fitted(limit, func(limit int) (*wire.ServerMessage, error) {
		page, err := h.service.List(ctx, j.Who, q.Cursor, limit, q.Archived)
		if err != nil {
			return nil, err
		}
		return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
			return &wire.ServerMessage{ListPage: &wire.ListPage{
				Pinned: entries(e, page.Pinned), States: entries(e, page.Entries), Cursor: page.Cursor,
			}}
		})
	})
}

func entries(e *convert.Encoder, list []chat.Entry) []*wire.State {
	out := make([]*wire.State, len(list))
	for i := range list {
		out[i] = e.State(&list[i].State)
		if list[i].Preview.Seq == 0 {
			continue
		}
		w := &wire.Message{}
		e.Message(w, &list[i].Preview)
		w.Text, w.Data, w.Metadata = textcut.Prefix(w.Text, PreviewMax), nil, ""
		if v := w.Event; v != nil {
			v.Users = v.Users[:min(len(v.Users), previewUsers)]
		}
		out[i].Preview = w
	}
	return out
}

func (h lists) HandleBadge(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	sum, err := h.badges.Get(ctx, j.Who)
	return &wire.ServerMessage{Badge: &wire.Badge{
		Unread: sum.Unread, Conversations: uint32(sum.Conversations), Mentions: uint32(sum.Mentions), Threads: uint32(sum.Threads),
		Total: sum.Total(), UnreadBlocked: sum.UnreadBlocked,
	}}, err
}
