package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// Presence knows who is online, here and elsewhere: package presence. Only Online
// may wait, and an error of it says that its answer is less than all.
type Presence interface {
	// Connect and Disconnect count the sessions of a user's device.
	Connect(u parley.UserID, d parley.DeviceID)
	Disconnect(u parley.UserID, d parley.DeviceID)
	// Online reports of up to 200 users who is.
	Online(ctx context.Context, users []parley.UserID, into []bool) error
	// Watch has changes of the users told to Router.Changed, until as many
	// Unwatch.
	Watch(users []parley.UserID)
	Unwatch(users []parley.UserID)
}

// askedMax is how many users one request may name, and how many members of a
// conversation a session that watches it hears of.
const askedMax = 200

// belongs reports whether a user is a member of a conversation now. It may wait for
// a disk, and is for workers and for the registry's own goroutine, of which Changed
// is called: never for a poller or the applier. An error is that of Description, but for
// parley.NotMember.
func (r *Router) belongs(ctx context.Context, who parley.Identity, c parley.ConversationID) (bool, error) {
	_, err := r.service.Description(ctx, who, c)
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return err == nil, err
}

// shows reports whether a user shows his presence to another: never where one of them has
// blocked the other. shared says whether
// they share a conversation; it is asked only where that decides.
func (r *Router) shows(u parley.UserID, to parley.Identity, shared func() (bool, error)) (bool, error) {
	if u == to.User {
		return true, nil
	}
	if r.service.Apart(u, to.User) {
		return false, nil
	}
	p, ok := r.service.Profile(u)
	switch {
	case !ok || p.LastSeenTo == parley.Nobody:
		return false, nil
	case p.LastSeenTo == parley.Everybody:
		return true, nil
	}
	return shared()
}

// lastSeen is when a user was there last, who is not online: also while that is
// on its way to the log.
func (r *Router) lastSeen(u parley.UserID) time.Time {
	at := r.service.LastSeen(u)
	if left := r.farewells.lastSeen(u); left.After(at) {
		return left
	}
	return at
}

// standing is one user as another sees him.
type standing struct {
	subject string
	user    parley.UserID
	shown   bool
}

// presences asks how users stand.
func (r *Router) presences(ctx context.Context, of []standing) *wire.Presences {
	out := &wire.Presences{Presences: make([]*wire.Presence, len(of))}
	asked, at := make([]parley.UserID, 0, askedMax), make([]int, 0, askedMax)
	var online [askedMax]bool
	ask := func() {
		clear(online[:])
		if err := r.presence.Online(ctx, asked, online[:len(asked)]); err != nil {
			out.Degraded = true
		}
		for i, u := range asked {
			out.Presences[at[i]] = r.wirePresence(of[at[i]].subject, u, online[i])
		}
		asked, at = asked[:0], at[:0]
	}
	for i := range of {
		if !of[i].shown {
			out.Presences[i] = &wire.Presence{User: of[i].subject, Hidden: true}
			continue
		}
		if asked, at = append(asked, of[i].user), append(at, i); len(asked) == askedMax {
			ask()
		}
	}
	if len(asked) > 0 {
		ask()
	}
	return out
}

func (r *Router) wirePresence(subject string, u parley.UserID, online bool) *wire.Presence {
	p := &wire.Presence{User: subject, Online: online}
	if !online {
		p.LastSeen = micros(r.lastSeen(u))
	}
	return p
}

// shareTelling has no change of anybody's presence or profile told before the answer
// to a job, which may not know it yet.
func (r *Router) shareTelling(j *job) {
	r.telling.RLock()
	j.then = r.telling.RUnlock
}

// getPresence answers for users who are named. Somebody who does not exist looks
// like one who hides. Who shares a conversation is asked before the answer holds back
// what is told: lists may be long, and rows on a disk.
func (r *Router) getPresence(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	names := j.request.Presence.Users
	if len(names) > askedMax {
		return nil, fmt.Errorf("%w: %d users in one request, the limit is %d", parley.BadRequest, len(names), askedMax)
	}
	shared := make(map[parley.UserID]bool)
	if _, err := r.standings(ctx, j.who, names, shared); err != nil {
		return nil, err
	}
	r.shareTelling(j)
	of, err := r.standings(ctx, j.who, names, shared) // privacy may have changed
	if err != nil {
		return nil, err
	}
	return &wire.ServerMessage{Presences: r.presences(ctx, of)}, nil
}

// standings says which of the users who are named show their presence to somebody.
// shared keeps whether they share a conversation with him, of whom that was asked.
func (r *Router) standings(ctx context.Context, who parley.Identity, names []string, shared map[parley.UserID]bool) ([]standing, error) {
	of := make([]standing, len(names))
	for i, subject := range names {
		u, ok := r.service.User(who.Tenant, subject)
		of[i] = standing{subject: subject, user: u}
		if !ok {
			continue
		}
		var err error
		of[i].shown, err = r.shows(u, who, func() (bool, error) {
			if known, asked := shared[u]; asked {
				return known, nil
			}
			share, err := r.service.Share(ctx, who, parley.Identity{Tenant: who.Tenant, User: u})
			if err == nil {
				shared[u] = share
			}
			return share, err
		})
		if err != nil {
			return nil, err
		}
	}
	return of, nil
}

// watch puts the conversations that are open on a device in place of those before,
// and answers with the presence of their members, or tells it by a hint. Where nobody
// waits for an answer, those are left out to which the user does not belong.
func (r *Router) watch(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	ids := j.request.Watch.Conversations
	if len(ids) > watchMax {
		return nil, fmt.Errorf("%w: %d conversations in one request, the limit is %d", parley.BadRequest, len(ids), watchMax)
	}
	places := make([]place, 0, len(ids))
	for _, id := range ids {
		c, err := conversationOf(id)
		if err != nil {
			return nil, err
		}
		switch ok, err := r.belongs(ctx, j.who, c); {
		case err != nil:
			return nil, err
		case !ok && j.request.Id == 0:
			continue
		case !ok:
			return nil, parley.NotMember
		}
		places = append(places, place{j.who.Tenant, c})
	}
	r.shareTelling(j)
	if err := r.watches.set(j.session, j.turn, places); err != nil {
		return nil, err
	}
	var of []standing
	known := make(map[parley.UserID]int) // in of
	for _, p := range places {
		users, err := r.openFor(ctx, j, p)
		if err != nil {
			return nil, err
		}
		for _, u := range users {
			i, ok := known[u]
			if !ok {
				i, known[u] = len(of), len(of)
				of = append(of, standing{subject: r.subject(u), user: u})
			}
			if !of[i].shown {
				if of[i].shown, err = r.shows(u, j.who, func() (bool, error) { return chat.SharesIn(ctx, r.service, j.who, u, p.conversation) }); err != nil {
					return nil, err
				}
			}
		}
	}
	m := &wire.ServerMessage{Presences: r.presences(ctx, of)}
	if j.request.Id == 0 { // nobody waits for an answer, but he wants to know
		r.hint([]wire.SessionID{j.session}, m)
	}
	return m, nil
}

// openFor is the members of a conversation that a session watches from now on. Who
// was removed a moment before does not, whichever of the two came first: his
// removal is seen here, or ends what he watches. To him it has none, and what else
// he watches stays.
func (r *Router) openFor(ctx context.Context, j *job, p place) ([]parley.UserID, error) {
	for range fillTries {
		ok, err := r.belongs(ctx, j.who, p.conversation)
		if err != nil {
			return nil, err
		}
		if !ok {
			r.watches.end(j.session, p)
			return nil, nil
		}
		users, err := r.watches.fill(p, func() ([]parley.UserID, error) { return r.firstMembers(j.who, p.conversation) })
		switch {
		case errors.Is(err, chat.ErrOnDisk):
			continue
		case err != nil: // removed since; word of it is on its way
			return nil, nil
		}
		return users, nil
	}
	return nil, fmt.Errorf("%w: the conversation was evicted from memory while its members were read; retry later", parley.Overloaded)
}

// fillTries is how often a conversation is loaded to read its members: the applier
// may wait for what fill holds, so that must find them in memory.
const fillTries = 3

// firstMembers are those of a conversation's members whose presence is watched, if
// they are in memory. Of a channel that is nobody: who follows it does not learn who else does.
func (r *Router) firstMembers(who parley.Identity, c parley.ConversationID) ([]parley.UserID, error) {
	if c.IsChannel() {
		return nil, nil
	}
	list, err := r.service.MembersNow(who, c)
	if err != nil {
		return nil, err
	}
	users := make([]parley.UserID, 0, min(len(list), askedMax))
	for i := range list[:min(len(list), askedMax)] {
		users = append(users, list[i].User)
	}
	return users, nil
}

// Changed hears from the registry that somebody who is watched came or went, and
// tells it to those who watch and may know. It may wait for workers and for a disk:
// no goroutine calls it that carries requests.
func (r *Router) Changed(u parley.UserID, online bool) {
	r.telling.Lock()
	defer r.telling.Unlock()
	r.tellPresence(u, online, false)
}

// tellPresence tells how a user stands. Those whom he does not show it hear
// nothing; or, where that is what has changed, that he hides. Whoever calls it holds
// telling.
func (r *Router) tellPresence(u parley.UserID, online, privacy bool) {
	r.tellSeers(u, r.watches.seers(u), online, privacy)
}

// introduce tells those who watch a conversation the presence of a user whose first message
// there has made it visible. The hint is dropped if no worker has time.
func (r *Router) introduce(who parley.Identity, c parley.ConversationID) {
	if !r.watches.isOpen(place{who.Tenant, c}) {
		return
	}
	_ = r.enqueue(job{who: who, hint: true, then: func() {
		r.telling.Lock()
		defer r.telling.Unlock()
		var online [1]bool
		_ = r.presence.Online(r.context, []parley.UserID{who.User}, online[:]) // local users are always known
		seers := slices.DeleteFunc(r.watches.seers(who.User), func(s seer) bool { return s.conversation != c || s.who.User == who.User })
		r.tellSeers(who.User, seers, online[0], false)
	}})
}

// tellApart has two users see how they stand to each other, of whom one has blocked the
// other, or does so no longer.
func (r *Router) tellApart(ctx context.Context, a, b parley.UserID) {
	r.telling.Lock()
	defer r.telling.Unlock()
	both, online := [2]parley.UserID{a, b}, [2]bool{}
	_ = r.presence.Online(ctx, both[:], online[:]) // who is here is known, whatever others say
	for i, u := range both {
		seers := slices.DeleteFunc(r.watches.seers(u), func(s seer) bool { return s.who.User != both[1-i] })
		r.tellSeers(u, seers, online[i], true)
	}
}

func (r *Router) tellSeers(u parley.UserID, seers []seer, online, privacy bool) {
	if len(seers) == 0 {
		return
	}
	shown, hidden := r.judge(u, seers)
	subject := r.subject(u)
	if len(shown) > 0 {
		r.hint(shown, &wire.ServerMessage{Presences: &wire.Presences{Presences: []*wire.Presence{r.wirePresence(subject, u, online)}}})
	}
	if privacy && len(hidden) > 0 {
		r.hint(hidden, &wire.ServerMessage{Presences: &wire.Presences{Presences: []*wire.Presence{{User: subject, Hidden: true}}}})
	}
	r.sockets.Flush()
}

// judge says to which sessions a user shows his presence now, whatever was so when
// they began to watch.
func (r *Router) judge(u parley.UserID, seers []seer) (shown, hidden []wire.SessionID) {
	for from := 0; from < len(seers); {
		to := from + 1 // one session, by all the conversations in which it watches him
		for to < len(seers) && seers[to].session == seers[from].session {
			to++
		}
		s := seers[from]
		ok, err := r.shows(u, s.who, func() (bool, error) { return r.together(u, seers[from:to]) })
		if err != nil && r.context.Err() == nil {
			r.failed(err) // and he is hidden
		}
		if ok {
			shown = append(shown, s.session)
		} else {
			hidden = append(hidden, s.session)
		}
		from = to
	}
	return shown, hidden
}

// together reports whether a user and who watches him both belong to one of the
// conversations by which he does.
func (r *Router) together(u parley.UserID, by []seer) (bool, error) {
	for _, s := range by {
		if ok, err := chat.SharesIn(r.context, r.service, s.who, u, s.conversation); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

func (r *Router) hint(to []wire.SessionID, m *wire.ServerMessage) {
	r.counters.hints.Add(1)
	r.sockets.Hint(to, m)
}
