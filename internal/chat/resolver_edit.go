package chat

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// An unreachable archive must not hold back later events. After a failed read, the Resolver leaves it alone for a while.
const (
	archiveWait = 5 * time.Second
	archiveRest = time.Minute
)

// edit resolves a MessageEdited.
func (r *Resolver) edit(ctx context.Context, c *Change, out *Content) error {
	if err := r.amendment(ctx, c, out); err != nil || out.Redacted != 0 {
		return err
	}
	r.unedited(ctx, c, out)
	return ctx.Err()
}

// unedited adds what an edit keeps of its message, unless that cannot be read.
func (r *Resolver) unedited(ctx context.Context, c *Change, out *Content) {
	ctx, cancel := context.WithTimeout(ctx, archiveWait)
	defer cancel()
	e := r.Service.engine
	if time.Since(r.readFailed) < archiveRest {
		if archived, err := e.Away(ctx, c.Partition, c.Conversation, c.Seq); archived || err != nil {
			return
		}
	}
	for m, err := range e.Read(ctx, c.Partition, c.Conversation, parley.SeqRange{From: c.Seq, To: c.Seq}) {
		if err != nil {
			r.readFailed = time.Now()
		} else if m.Kind == rules.KindSend && !m.Erased {
			x, _, _ := rules.ContentOf(m.Body)
			out.Markdown, out.Thread, out.ThreadOnly = x.Markdown, x.Thread, x.ThreadOnly
		}
	}
}
