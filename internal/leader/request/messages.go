package request

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// messages handles the requests that read or change stored messages.
type messages struct {
	service *chat.Service
	scans   *actions.Scans
	files   *attach.Files
}

// pageBytesMax limits the bodies and reactions in a page of history, which keeps it within a
// session's outbox.
const pageBytesMax = 128 << 10

func (h messages) HandleHistory(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who, c := j.Request.History, j.Who, j.Conversation
	want := actions.OpenRange(max(q.From, 1), q.To)
	if q.TimelineLimit > 0 {
		return h.timeline(ctx, j, want)
	}
	limit := parley.Seq(q.Limit)
	if limit == 0 || limit > chat.PageMax {
		limit = chat.PageMax
	}
	items := itemsPool.Get().(*pageItems)
	defer items.release()
	page, err := h.service.HistoryInto(ctx, items[:], who, c, want, int(limit), q.Backward)
	if err != nil {
		return nil, err
	}
	shorten(&page, pageBytesMax, q.Backward)
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		return &wire.ServerMessage{Page: e.Page(c, &page)}
	})
}

// shorten cuts a page to a number of bytes. It keeps the end that was asked for, and at least one item.
func shorten(p *chat.Page, bytes int, backward bool) {
	for i := range p.Items {
		at := i
		if backward {
			at = len(p.Items) - 1 - i
		}
		bytes -= p.Items[at].Bytes()
		if bytes >= 0 || i == 0 {
			continue
		}
		if backward {
			p.Items = p.Items[at+1:]
			p.Range.From = covered(&p.Items[0]).From
		} else {
			p.Items = p.Items[:at]
			p.Range.To = covered(&p.Items[at-1]).To
		}
		return
	}
}

// covered returns the sequence numbers that an item stands for.
func covered(it *chat.Item) parley.SeqRange {
	if it.Withheld != 0 {
		return it.Range
	}
	return parley.SeqRange{From: it.Message.Seq, To: it.Message.Seq}
}

// HandleFindSent may read a whole conversation, as often as the client likes, so it counts as a search.
func (h messages) HandleFindSent(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.FindSent
	if err := h.scans.Begin(ctx, j.Who.User, false); err != nil {
		return nil, err
	}
	defer h.scans.End(j.Who.User)
	m, err := h.service.Sent(ctx, j.Who, j.Conversation, parley.StreamID(q.Stream), parley.Number(q.Number))
	return convert.Sent(m.Seq, m.At), err
}

func (h messages) HandleEdit(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Edit
	c, to, err := convert.Edit(q)
	if err != nil {
		return nil, err
	}
	return work.Done(h.service.Revise(ctx, j.Who, c, parley.Seq(q.Seq), to))
}

// The limits of one delete request: on ranges, and on messages deleted for everyone. Each is a command.
const (
	deleteRangesMax = 100
	deleteMax       = 100
)

func (h messages) HandleDelete(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who, c := j.Request.Delete, j.Who, j.Conversation
	if len(q.Ranges) == 0 || len(q.Ranges) > deleteRangesMax {
		return nil, fmt.Errorf("%w: ranges has %d items, must have 1 to %d", parley.BadRequest, len(q.Ranges), deleteRangesMax)
	}
	ranges, total := make([]parley.SeqRange, len(q.Ranges)), uint64(0)
	for i, w := range q.Ranges {
		ranges[i] = parley.SeqRange{From: parley.Seq(w.From), To: parley.Seq(w.To)}
		total += min(ranges[i].Len(), deleteMax+1)
	}
	if q.ForEveryone && total > deleteMax {
		return nil, fmt.Errorf("%w: cannot delete more than %d messages in one request", parley.BadRequest, deleteMax)
	}
	for _, r := range ranges {
		if !q.ForEveryone {
			if err := h.service.Hide(ctx, who, c, r); err != nil {
				return nil, err
			}
			continue
		}
		for s := r.From; s <= r.To; s++ {
			if err := h.files.DeleteMessage(ctx, who.Tenant, c, s, func() error { return h.service.Delete(ctx, who, c, s) }); err != nil {
				return nil, err
			}
		}
	}
	return work.Done(nil)
}

func (h messages) HandleReact(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who, c := j.Request.React, j.Who, j.Conversation
	switch {
	case len(q.Data) > 0 && q.Emoji != "":
		return nil, fmt.Errorf("%w: a reaction has either emoji or data", parley.BadRequest)
	case len(q.Data) > 0:
		return work.Done(chat.Groups{Service: h.service}.React(ctx, who, c, parley.Seq(q.Seq), q.Data))
	}
	return work.Done(h.service.React(ctx, who, c, parley.Seq(q.Seq), q.Emoji))
}

func (h messages) HandleAmendments(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Amendments
	page, err := h.service.Amendments(ctx, j.Who, j.Conversation, actions.OpenRange(q.From, q.To), parley.Version(q.Since))
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Amendments{
			Conversation: q.Conversation, Version: uint64(page.Version), From: uint64(page.Range.From), To: uint64(page.Range.To),
			Hidden: convert.Ranges(page.Hidden),
		}
		for i := range page.Amendments {
			out.Amendments = append(out.Amendments, e.Amendment(&page.Amendments[i]))
		}
		return &wire.ServerMessage{Amendments: out}
	})
}

func (h messages) HandleEdits(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Edits
	kind, list, err := h.service.Edits(ctx, j.Who, j.Conversation, parley.Seq(q.Seq))
	if err != nil {
		return nil, err
	}
	out := &wire.Edits{}
	for _, e := range list {
		b := convert.Body(kind, e.Body)
		b.At = e.At
		out.Bodies = append(out.Bodies, b)
	}
	return &wire.ServerMessage{Edits: out}, nil
}

func (h messages) HandleReport(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Report
	seqs := make([]parley.Seq, len(q.Seqs))
	for i, seq := range q.Seqs {
		seqs[i] = parley.Seq(seq)
	}
	complaint := chat.Complaint{Conversation: j.Conversation, Messages: seqs, Reason: q.Reason, Quotes: q.Quotes}
	return work.Done(chat.SubmitReport(ctx, h.service, j.Who, complaint))
}
