package people

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// SubmitWatch queues a watch request. It does not wait.
func (p *Presence) SubmitWatch(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	turn := p.Watches.NextTurn(session, who)
	return p.Pool.Submit(session, who, q, func(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
		return p.watch(ctx, j, turn)
	})
}

// watch replaces the conversations that a session watches, and returns their members' presence.
// A request without an ID gets that as a hint.
func (p *Presence) watch(ctx context.Context, j *work.Job, turn uint32) (*wire.ServerMessage, error) {
	keys, err := p.watchable(ctx, j)
	if err != nil {
		return nil, err
	}
	if err := p.Watches.Set(j.Session, turn, keys); err != nil {
		return nil, err
	}
	members := make([][]parley.UserID, len(keys))
	for i, k := range keys {
		members[i], err = p.open(ctx, j, k)
		if err != nil {
			return nil, err
		}
	}
	users := slices.Concat(members...)
	degraded := len(users) > 0 && !p.refresh(ctx, users...)
	p.Status.Await(ctx, users)

	p.holdHints(ctx, j)
	var subjects []subject
	index := make(map[parley.UserID]int) // in subjects
	for i, k := range keys {
		for _, u := range members[i] {
			at, ok := index[u]
			if !ok && !chat.DirectoryOf(p.Service).Cached(u) { // the name is not known
				degraded = true
				continue
			} else if !ok {
				name, _ := p.Service.Subject(u)
				at, index[u] = len(subjects), len(subjects)
				subjects = append(subjects, subject{name: name, user: u})
			}
			if s := &subjects[at]; !s.visible {
				s.visible, err = p.visible(u, j.Who, func() (bool, error) { return chat.SharesIn(ctx, p.Service, j.Who, u, k.Conversation) })
				if err != nil {
					return nil, err
				}
			}
		}
	}
	m := p.reply(ctx, subjects, nil, degraded)
	if j.Request.Id == 0 {
		p.hint([]wire.SessionID{j.Session}, m)
	}
	return m, nil
}

// watchable returns the conversations of a watch request. If the request has no ID, those of
// which the user is not a member are left out instead of being an error.
func (p *Presence) watchable(ctx context.Context, j *work.Job) (keys []watch.Key, err error) {
	ids := j.Request.Watch.Conversations
	if len(ids) > watch.SessionMax {
		return nil, fmt.Errorf("%w: %d conversations in one request, the limit is %d", parley.BadRequest, len(ids), watch.SessionMax)
	}
	for _, id := range ids {
		c, err := convert.ConversationID(id)
		if err != nil {
			return nil, err
		}
		switch ok, err := p.isMember(ctx, j.Who, c); {
		case err != nil:
			return nil, err
		case ok:
			keys = append(keys, watch.Key{Tenant: j.Who.Tenant, Conversation: c})
		case j.Request.Id != 0:
			return nil, parley.NotMember
		}
	}
	return keys, nil
}

// loadTries is how often a conversation is loaded to read its members. The read itself must find
// them in memory, because it blocks the applier.
const loadTries = 3

// open returns the watched members of a conversation that a session has just begun to watch.
// A concurrent removal of the user is either seen here, or ends the watch itself. Such a user
// gets no members, and keeps their other watches.
func (p *Presence) open(ctx context.Context, j *work.Job, k watch.Key) ([]parley.UserID, error) {
	for range loadTries {
		ok, err := p.isMember(ctx, j.Who, k.Conversation)
		if err != nil {
			return nil, err
		}
		if !ok {
			p.Watches.Leave(j.Session, k)
			return nil, nil
		}
		users, err := p.Watches.Members(k, func() ([]parley.UserID, error) { return p.firstMembers(j.Who, k.Conversation) })
		if err == nil {
			return users, nil
		} else if !errors.Is(err, chat.ErrOnDisk) { // removed since; the event is in flight
			return nil, nil
		}
	}
	return nil, fmt.Errorf("%w: the conversation was evicted from memory while its members were read; retry later", parley.Overloaded)
}

// firstMembers returns the members whose presence is watched, from memory. A channel has none,
// because followers must not learn of each other.
func (p *Presence) firstMembers(who parley.Identity, c parley.ConversationID) ([]parley.UserID, error) {
	if c.IsChannel() {
		return nil, nil
	}
	list, err := p.Service.MembersNow(who, c)
	if len(list) == 0 { // with a list, an error says only that some members are not cached
		return nil, err
	}
	users := make([]parley.UserID, min(len(list), watch.MembersMax))
	for i := range users {
		users[i] = list[i].User
	}
	return users, nil
}
