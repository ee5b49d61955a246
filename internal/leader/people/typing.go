package people

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// InlineMax is how many sessions the caller of Typing.Submit notifies itself. A worker notifies more.
const InlineMax = 64

// Typing passes typing notifications to the sessions that watch a conversation.
type Typing struct{ Options }

// Submit handles a typing request at once, or queues it if that would wait. An error is its reply.
func (t *Typing) Submit(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	c, err := convert.ConversationID(q.Typing.Conversation)
	if err != nil {
		return err
	}
	st, err := t.Service.StateNow(who, c)
	switch {
	case errors.Is(err, chat.ErrOnDisk):
		t.Watches.Register(session, who)
		return t.Pool.Submit(session, who, q, func(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
			err := t.Service.MaySignal(ctx, who, c)
			if err == nil {
				t.pass(session, who, c, j.Request.Typing.Active)
			}
			return work.Done(err)
		})
	case err != nil:
		return err
	case st.Controls.Frozen:
		return parley.Frozen
	case !st.SilencedUntil.IsZero():
		return parley.Silenced
	case !st.Sends, st.Kind == parley.Channel && st.Role == parley.RoleMember:
		return parley.NotAllowed
	}
	t.Watches.Register(session, who)
	t.pass(session, who, c, q.Typing.Active)
	t.Replies.Reply(session, q.Id, &wire.ServerMessage{Done: &wire.Done{}})
	t.Replies.Flush()
	return nil
}

// pass applies the rate limit and notifies the watchers. It does not wait.
func (t *Typing) pass(session wire.SessionID, who parley.Identity, c parley.ConversationID, active bool) {
	to := t.Watches.Typing(session, watch.Key{Tenant: who.Tenant, Conversation: c}, active, time.Now())
	if len(to) == 0 {
		return
	}
	users := usersOf(who.User, to)
	if len(to) <= InlineMax && chat.DirectoryOf(t.Service).Current(users...) {
		t.notify(who, c, active, to)
		return
	}
	err := t.Pool.Go(who, func(ctx context.Context) {
		t.refresh(ctx, users...)
		t.notify(who, c, active, to)
	})
	if err != nil {
		t.Watches.TypingDropped.Add(1)
	}
}

// notify skips the viewers who are no longer members, and those with a block in either direction.
// The conversation was in memory a moment ago; notify does not wait if it has been evicted since.
func (t *Typing) notify(who parley.Identity, c parley.ConversationID, active bool, to []watch.Viewer) {
	sessions := make([]wire.SessionID, 0, len(to))
	for _, v := range to {
		if st, _ := t.Service.StateNow(v.Who, c); st.Role != 0 && !t.Service.Apart(v.Who.User, who.User) {
			sessions = append(sessions, v.Session)
		}
	}
	if len(sessions) > 0 { // then the user is cached, or Apart would have failed closed
		name, _ := t.Service.Subject(who.User)
		t.hint(sessions, &wire.ServerMessage{Typing: &wire.Typing{Conversation: c[:], Active: active, User: name}})
	}
}

// Show is a typing notification that the backend sends for a member. It may wait.
func (t *Typing) Show(ctx context.Context, who parley.Identity, c parley.ConversationID, active bool) error {
	if err := t.Service.MaySignal(ctx, who, c); err != nil {
		return err
	}
	to := t.Watches.Watchers(watch.Key{Tenant: who.Tenant, Conversation: c})
	to = slices.DeleteFunc(to, func(v watch.Viewer) bool { return v.Who.User == who.User })
	t.refresh(ctx, usersOf(who.User, to)...)
	t.notify(who, c, active, to)
	t.Replies.Flush()
	return nil
}
