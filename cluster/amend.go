package cluster

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// carryOutAmend is the answer to a request about a change of messages. It is not ok for
// those that are none.
func (r *Router) carryOutAmend(ctx context.Context, who parley.Identity, q *wire.Request) (m *wire.ServerMessage, ok bool, err error) {
	switch {
	case q.Edit != nil:
		m, err = r.edit(ctx, who, q.Edit)
	case q.Delete != nil:
		m, err = r.delete(ctx, who, q.Delete)
	case q.React != nil:
		m, err = r.react(ctx, who, q.React)
	case q.Amendments != nil:
		m, err = r.amendments(ctx, who, q.Amendments)
	case q.Edits != nil:
		m, err = r.edits(ctx, who, q.Edits)
	default:
		return nil, false, nil
	}
	return m, true, err
}

func (r *Router) edit(ctx context.Context, who parley.Identity, q *wire.Edit) (*wire.ServerMessage, error) {
	c, body, err := editOf(q)
	if err != nil {
		return nil, err
	}
	return done(r.service.Edit(ctx, who, c, parley.Seq(q.Seq), body))
}

// editOf reads an edit. The body is a copy.
func editOf(q *wire.Edit) (c parley.ConversationID, body []byte, err error) {
	if c, err = conversationOf(q.Conversation); err != nil {
		return c, nil, err
	}
	if q.Text != "" && len(q.Data) > 0 {
		return c, nil, fmt.Errorf("%w: a text message must not have data", parley.BadRequest)
	}
	return c, append([]byte(q.Text), q.Data...), nil
}

// What one request deletes: ranges, and messages for everyone, each of which is a command.
const (
	deletedRangesMax = 100
	deletedMax       = 100
)

func (r *Router) delete(ctx context.Context, who parley.Identity, q *wire.Delete) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	if len(q.Ranges) == 0 || len(q.Ranges) > deletedRangesMax {
		return nil, fmt.Errorf("%w: ranges has %d items, must have 1 to %d", parley.BadRequest, len(q.Ranges), deletedRangesMax)
	}
	all := uint64(0)
	for _, w := range q.Ranges {
		all += min(rangeOf(w).Len(), deletedMax+1)
	}
	if q.ForEveryone && all > deletedMax {
		return nil, fmt.Errorf("%w: cannot delete more than %d messages in one request", parley.BadRequest, deletedMax)
	}
	for _, w := range q.Ranges {
		if !q.ForEveryone {
			if err := r.service.Hide(ctx, who, c, rangeOf(w)); err != nil {
				return nil, err
			}
			continue
		}
		for s := rangeOf(w).From; s <= rangeOf(w).To; s++ {
			if err := r.Delete(ctx, who, c, s); err != nil {
				return nil, err
			}
		}
	}
	return done(nil)
}

// Delete takes a message away for everyone, and its files: also where an earlier try ended
// between the two.
func (r *Router) Delete(ctx context.Context, who parley.Identity, c parley.ConversationID, s parley.Seq) error {
	return r.deleteWithFiles(ctx, who.Tenant, c, s, func() error { return r.service.Delete(ctx, who, c, s) })
}

// DeleteAny does the same for the operator of a tenant, who may delete any message.
func (r *Router) DeleteAny(ctx context.Context, t parley.TenantID, c parley.ConversationID, s parley.Seq) error {
	return r.deleteWithFiles(ctx, t, c, s, func() error { return r.service.DeleteAny(ctx, t, c, s) })
}

func (r *Router) deleteWithFiles(ctx context.Context, t parley.TenantID, c parley.ConversationID, s parley.Seq, remove func() error) error {
	if r.opts.Media == nil {
		return remove()
	}
	files, _, err := r.service.Media(ctx, t, c, s)
	if err != nil {
		return err
	}
	if err := remove(); err != nil {
		return err
	}
	r.release(files)
	return nil
}

func rangeOf(w *wire.SeqRange) parley.SeqRange {
	return parley.SeqRange{From: parley.Seq(w.From), To: parley.Seq(w.To)}
}

func (r *Router) react(ctx context.Context, who parley.Identity, q *wire.React) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	switch {
	case len(q.Data) > 0 && q.Emoji != "":
		return nil, fmt.Errorf("%w: a reaction has either emoji or data", parley.BadRequest)
	case len(q.Data) > 0:
		return done(chat.Groups{Service: r.service}.React(ctx, who, c, parley.Seq(q.Seq), q.Data))
	}
	return done(r.service.React(ctx, who, c, parley.Seq(q.Seq), q.Emoji))
}

func (r *Router) amendments(ctx context.Context, who parley.Identity, q *wire.GetAmendments) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	want := parley.SeqRange{From: parley.Seq(q.From), To: parley.Seq(q.To)}
	if q.To == 0 {
		want.To = ^parley.Seq(0)
	}
	page, err := r.service.Amendments(ctx, who, c, want, parley.Version(q.Since))
	if err != nil {
		return nil, err
	}
	out := &wire.Amendments{Conversation: q.Conversation, Version: uint64(page.Version), From: uint64(page.Range.From), To: uint64(page.Range.To)}
	for i := range page.Amendments {
		a := &wire.Amendment{}
		r.fillAmendment(a, &page.Amendments[i])
		out.Amendments = append(out.Amendments, a)
	}
	out.Hidden = wireRanges(page.Hidden)
	return &wire.ServerMessage{Amendments: out}, nil
}

func wireRanges(list []parley.SeqRange) []*wire.SeqRange {
	out := make([]*wire.SeqRange, len(list))
	for i, r := range list {
		out[i] = &wire.SeqRange{From: uint64(r.From), To: uint64(r.To)}
	}
	return out
}

// fillAmendment sets what pages and pushes have in common.
func (r *Router) fillAmendment(w *wire.Amendment, a *chat.Amendment) {
	w.Seq, w.Version, w.Deleted, w.EditedAt = uint64(a.Seq), uint64(a.Version), a.Deleted, micros(a.EditedAt)
	w.Reactions = r.wireReactions(a.Reactions)
	w.Body = nil
	if a.Edited {
		w.Body = wireBody(a.Kind, a.Body)
	}
}

func wireBody(k parley.Kind, b []byte) *wire.Body {
	if k == parley.KindText {
		return &wire.Body{Text: string(b)}
	}
	return &wire.Body{Data: append([]byte(nil), b...)}
}

func (r *Router) wireReactions(list []parley.Reaction) []*wire.Reaction {
	var out []*wire.Reaction
	for i := range list {
		w := &wire.Reaction{Emoji: list[i].Emoji, Count: uint32(list[i].Count), Mine: list[i].Mine}
		for _, u := range list[i].Users {
			w.Users = append(w.Users, r.subject(u))
		}
		out = append(out, w)
	}
	return out
}

func (r *Router) edits(ctx context.Context, who parley.Identity, q *wire.GetEdits) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	kind, list, err := r.service.Edits(ctx, who, c, parley.Seq(q.Seq))
	if err != nil {
		return nil, err
	}
	out := &wire.Edits{}
	for _, e := range list {
		b := wireBody(kind, e.Body)
		b.At = e.At
		out.Bodies = append(out.Bodies, b)
	}
	return &wire.ServerMessage{Edits: out}, nil
}

// pushAmendment passes a change of a message to all its recipients' sessions.
func (r *Router) pushAmendment(t *chat.Told, to []parley.UserID) {
	w := &wire.Amendment{Conversation: t.Conversation[:], By: r.subject(t.Amendment.By), Emoji: t.Amendment.Emoji}
	r.fillAmendment(w, t.Amendment)
	r.sockets.Push(to, 0, &wire.ServerMessage{Amendment: w})
}
