package streaming

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/wire"
)

// lookupTimeout limits the wait for other shards, which know their users' blocks.
const lookupTimeout = time.Second

// loadBlocks prepares calls of Service.Apart, which is true for the users that it could not load.
func (x *Replies) loadBlocks(ctx context.Context, users ...parley.UserID) error {
	d := chat.DirectoryOf(x.opts.Service)
	if d.Current(users...) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return d.Load(ctx, users...)
}

// hint sends a part to the watchers who can read the placeholder. As with typing, it skips those
// with a block in either direction.
func (x *Replies) hint(ctx context.Context, id chat.OpenReply, offset int, text string) {
	viewers := x.opts.Watches.Watchers(watch.Key{Tenant: id.Tenant, Conversation: id.Conversation})
	if len(viewers) == 0 {
		return
	}
	users := append(make([]parley.UserID, 0, len(viewers)+1), id.Author)
	for _, v := range viewers {
		users = append(users, v.Who.User)
	}
	_ = x.loadBlocks(ctx, users...) // the others still get the hint
	sessions := make([]wire.SessionID, 0, len(viewers))
	for _, v := range viewers {
		if _, err := x.stored.Readable(ctx, v.Who, id.Conversation, id.Seq); err == nil && !x.opts.Service.Apart(v.Who.User, id.Author) {
			sessions = append(sessions, v.Session)
		}
	}
	if len(sessions) == 0 {
		return
	}
	x.opts.Hints.Add(1)
	part := &wire.TextPart{Conversation: id.Conversation[:], Seq: uint64(id.Seq), Offset: uint32(offset), Text: text}
	x.opts.Sockets.Hint(sessions, &wire.ServerMessage{TextPart: part})
	x.opts.Sockets.Flush()
}

// readable returns an open reply, and whether the user would get its hints.
func (x *Replies) readable(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq,
) (id chat.OpenReply, live bool, err error) {
	id, err = x.stored.Readable(ctx, by, c, seq)
	if err != nil {
		return id, false, err
	}
	return id, x.loadBlocks(ctx, by.User, id.Author) == nil && !x.opts.Service.Apart(by.User, id.Author), nil
}

// Text returns what a reader may see of a reply so far.
func (x *Replies) Text(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (string, error) {
	id, live, err := x.readable(ctx, by, c, seq)
	if !live {
		return "", err
	}
	return x.shownText(id), nil
}

// shownText returns the text of a reply so far, unless it is withheld from all readers.
func (x *Replies) shownText(id chat.OpenReply) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	if r := x.open[id]; r != nil && x.shown(r) {
		return string(r.text)
	}
	return ""
}

// Stop asks the writer to finish. Only a reader who may send can ask, so a channel's followers cannot.
func (x *Replies) Stop(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	id, live, err := x.readable(ctx, by, c, seq)
	if err == nil {
		err = x.opts.Service.MaySignal(ctx, by, c)
	}
	if err != nil || !live {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.entry(id).stop = true
	return nil
}
