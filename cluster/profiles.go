package cluster

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// getProfiles answers with what users show of themselves. Of somebody who does not
// exist that is nothing.
func (r *Router) getProfiles(who parley.Identity, q *wire.GetProfiles) (*wire.ServerMessage, error) {
	if len(q.Users) > askedMax {
		return nil, fmt.Errorf("%w: %d users in one request, the limit is %d", parley.BadRequest, len(q.Users), askedMax)
	}
	out := make([]*wire.Profile, len(q.Users))
	for i, subject := range q.Users {
		out[i] = &wire.Profile{User: subject}
		if u, ok := r.service.User(who.Tenant, subject); ok {
			p, _ := r.service.Profile(u)
			out[i] = wireProfile(subject, p, u == who.User)
		}
	}
	return profiles(out...), nil
}

func profiles(list ...*wire.Profile) *wire.ServerMessage {
	return &wire.ServerMessage{Profiles: &wire.Profiles{Profiles: list}}
}

// wireProfile is a profile as others see it, or as its own user does.
func wireProfile(subject string, p chat.Profile, own bool) *wire.Profile {
	out := &wire.Profile{User: subject, Name: p.Name, Picture: p.Picture}
	if own {
		out.LastSeenTo, out.HideReads = wire.Audience(p.LastSeenTo), p.HideReads
	}
	return out
}

// setProfile changes the user's own.
func (r *Router) setProfile(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	q, who := j.request.SetProfile, j.who
	change := chat.ProfileChange{Name: q.Name, Picture: q.Picture, HideReads: q.HideReads}
	if q.LastSeenTo != nil {
		if *q.LastSeenTo < wire.Audience_AUDIENCE_SHARED || *q.LastSeenTo > wire.Audience_AUDIENCE_NOBODY {
			return nil, fmt.Errorf("%w: unknown last-seen audience %d", parley.BadRequest, *q.LastSeenTo)
		}
		to := parley.Privacy(*q.LastSeenTo)
		change.LastSeenTo = &to
	}
	now, err := r.changeProfile(ctx, j, change)
	if err != nil {
		return nil, err
	}
	return profiles(wireProfile(r.subject(who.User), now, true)), nil
}

// SetProfile is the request for who has no session.
func (r *Router) SetProfile(ctx context.Context, who parley.Identity, to chat.ProfileChange) (chat.Profile, error) {
	j := job{who: who}
	now, err := r.changeProfile(ctx, &j, to)
	if j.then != nil {
		j.then()
	}
	r.sockets.Flush()
	return now, err
}

// changeProfile changes a user's own, and tells it to his other sessions and to
// those that watch him.
func (r *Router) changeProfile(ctx context.Context, j *job, change chat.ProfileChange) (chat.Profile, error) {
	who := j.who
	before, _ := r.service.Profile(who.User)
	if err := claimPicture(r.opts.Media, who, change.Picture); err != nil {
		return chat.Profile{}, err
	}
	if _, err := r.service.SetProfile(ctx, who, change); err != nil {
		return chat.Profile{}, err
	}
	if old, ok := uploadedPicture(r.opts.Media, who, before.Picture); ok && change.Picture != nil {
		r.release([]parley.MediaID{old}) // unless it is still the picture
	}
	r.telling.Lock()
	j.then = r.telling.Unlock
	now, _ := r.service.Profile(who.User) // with what others have changed meanwhile, of whom the last tells all
	if now != before {
		subject := r.subject(who.User)
		r.tellProfile(ctx, j, subject, now, profiles(wireProfile(subject, now, true)))
	}
	if now.LastSeenTo != before.LastSeenTo {
		var online [1]bool
		_ = r.presence.Online(ctx, []parley.UserID{who.User}, online[:]) // he is here, whatever others say
		r.tellPresence(who.User, online[0], true)
	}
	return now, nil
}

func (r *Router) tellProfile(ctx context.Context, j *job, subject string, p chat.Profile, own *wire.ServerMessage) {
	var mine, others []wire.SessionID
	for _, session := range r.sockets.Sessions(j.who.User, nil) {
		if session != j.session {
			mine = append(mine, session)
		}
	}
	if len(mine) > 0 {
		r.hint(mine, own)
	}
	last := wire.SessionID(0)
	for _, s := range r.watches.seers(j.who.User) {
		if s.who.User == j.who.User || s.session == last || r.service.Apart(s.who.User, j.who.User) {
			continue
		}
		ok, err := r.belongs(ctx, s.who, s.conversation)
		if err != nil {
			r.failed(err) // and he is not told
		}
		if ok {
			last = s.session
			others = append(others, last)
		}
	}
	if len(others) > 0 {
		r.hint(others, profiles(wireProfile(subject, p, false)))
	}
}

func searchUsers(ctx context.Context, s *chat.Service, who parley.Identity, q *wire.SearchUsers) (*wire.ServerMessage, error) {
	users, err := chat.SearchUsers(ctx, s, who, q.Query, int(q.Limit))
	out := make([]*wire.Profile, len(users))
	for i, u := range users {
		subject, p := s.Person(u)
		out[i] = wireProfile(subject, p, false)
	}
	return profiles(out...), err
}
