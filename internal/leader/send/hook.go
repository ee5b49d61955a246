package send

import (
	"context"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// moderated is a request that goes through the hook. It waits in the hook's queue, and
// never occupies a worker.
type moderated struct {
	path    *Path
	session wire.SessionID
	who     parley.Identity
	id      uint32 // of the request
	size    int    // likewise
}

func (p *Path) moderated(session wire.SessionID, who parley.Identity, q *wire.Request) moderated {
	return moderated{p, session, who, q.Id, q.SizeVT()}
}

// send queues a send. An error is its reply.
func (m moderated) send(q *wire.Send) error {
	var d parley.Draft
	if err := convert.Draft(&d, q); err != nil {
		return err
	}
	// The request points into the socket's buffer.
	convert.Detach(&d.Body, &d.Extras)
	mentions := make([]string, len(q.Mentions))
	for i, subject := range q.Mentions {
		mentions[i] = strings.Clone(subject)
	}
	return m.queue(d.Conversation, func(ctx context.Context, t *hook.Turn) (_ *wire.ServerMessage, err error) {
		d.Mentions, err = m.path.mentions(ctx, m.who.Tenant, mentions)
		if err != nil {
			return m.path.firstAnswer(ctx, m.who, &d, err)
		}
		first, err := t.Send(ctx, &d)
		switch {
		case err != nil:
			return m.path.firstAnswer(ctx, m.who, &d, err)
		case first != nil:
			m.path.repeats.Add(1)
			return convert.Sent(first.Seq, first.At), nil
		}
		done := make(chan struct{})
		if err := m.path.sendOne(ctx, m.session, m.who, m.id, &d, done); err != nil {
			return nil, err
		}
		select { // the turn lasts until the message is applied
		case <-done:
			t.Applied(ctx, &d)
		case <-ctx.Done():
		}
		return nil, nil
	})
}

// edit queues an edit. An error is its reply.
func (m moderated) edit(q *wire.Edit) error {
	c, to, err := convert.Edit(q)
	if err != nil {
		return err
	}
	seq := parley.Seq(q.Seq)
	return m.queue(c, func(ctx context.Context, t *hook.Turn) (*wire.ServerMessage, error) {
		return work.Done(t.Revise(ctx, seq, to))
	})
}

// finish queues the end of a streamed reply. An error is its reply.
func (m moderated) finish(q *wire.FinishText) error {
	c, err := convert.ConversationID(q.Conversation)
	if err != nil {
		return err
	}
	seq, end := parley.Seq(q.Seq), chat.Ending{Text: []byte(q.Text), Failed: q.Failed}
	return m.queue(c, func(ctx context.Context, t *hook.Turn) (*wire.ServerMessage, error) {
		return work.Done(m.path.opts.Finish(ctx, t, m.who, c, seq, end))
	})
}

// queue runs f in its turn, and replies with its result if it has one.
func (m moderated) queue(c parley.ConversationID, f func(context.Context, *hook.Turn) (*wire.ServerMessage, error)) error {
	o := &m.path.opts
	if !m.path.waiting.Take(m.who.User, m.size) {
		m.path.overloaded.Add(1)
		return parley.Overloaded
	}
	err := o.Hook.Go(m.who, c, func(t *hook.Turn) {
		defer m.path.waiting.Release(m.who.User, m.size)
		if reply, err := f(o.Pool.Context(), t); err != nil {
			o.Replies.Refuse(m.session, m.id, err)
		} else if reply != nil {
			o.Replies.ReplyUnlogged(m.session, m.id, reply)
		}
		o.Replies.Flush()
	})
	if err != nil {
		m.path.waiting.Release(m.who.User, m.size)
	}
	return err
}
