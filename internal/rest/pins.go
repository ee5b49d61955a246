package rest

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerPins() {
	const pin = "/conversations/{conversation}/messages/{seq}/pin"
	forBoth(a, toConversation.put(pin, "pin-message", "Pin a message"), auth.ScopeMessages, a.pin)
	forBoth(a, toConversation.delete(pin, "unpin-message", "Unpin a message"), auth.ScopeMessages, a.unpin)
	list := toConversation.get("/conversations/{conversation}/pins", "list-pins", "List the pinned messages, the newest pin first")
	forBoth(a, list, auth.ScopeRead, a.pins)
}

func (a *API) pin(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.PinMessage(ctx, who, in.id(), parley.Seq(in.Seq), true))
}

func (a *API) unpin(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.PinMessage(ctx, who, in.id(), parley.Seq(in.Seq), false))
}

type pinsInput struct {
	OfConversation
	Cursor string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
}

func (a *API) pins(ctx context.Context, who parley.Identity, in *pinsInput) (*content[MessageList], error) {
	cursor, err := listCursorOf(in.Cursor)
	if err != nil {
		return nil, err
	}
	list, err := a.service.PinnedMessages(ctx, who, in.id(), cursor)
	return answer(a.messageList(&list), err)
}

func pinsOf(pins []parley.Seq) *[]uint64 {
	if len(pins) == 0 {
		return nil
	}
	out := make([]uint64, len(pins))
	for i, seq := range pins {
		out[i] = uint64(seq)
	}
	return &out
}

// annotationOf returns a message's annotation of a type, or nil.
func annotationOf(m *parley.Amended, t parley.AnnotationType) *parley.Annotation {
	for i := range m.Annotations {
		if m.Annotations[i].Type == t {
			return &m.Annotations[i]
		}
	}
	return nil
}
