package people

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Pictures keeps the files of profile pictures.
type Pictures interface {
	ClaimPicture(ctx context.Context, who parley.Identity, reference string) error
	ReleasePicture(ctx context.Context, who parley.Identity, reference string)
}

// Profiles reads and changes profiles and blocks, and notifies the sessions concerned.
type Profiles struct {
	Options
	presence *Presence
	pictures Pictures
	scans    *actions.Scans
}

// NewProfiles returns the profile handlers.
func NewProfiles(presence *Presence, pictures Pictures, scans *actions.Scans) *Profiles {
	return &Profiles{presence.Options, presence, pictures, scans}
}

func profiles(list ...*wire.Profile) *wire.ServerMessage {
	return &wire.ServerMessage{Profiles: &wire.Profiles{Profiles: list}}
}

// wireProfile includes the privacy settings and the metadata only for the profile's owner.
func wireProfile(subject string, p chat.Profile, own bool) *wire.Profile {
	out := &wire.Profile{User: subject, Name: p.Name, Picture: p.Picture, Service: p.Service}
	if own {
		out.LastSeenTo, out.HideReads, out.Metadata = wire.Audience(p.LastSeenTo), p.HideReads, p.Metadata
	}
	return out
}

// HandleProfiles is the work.Handler of a request for profiles. An unknown user's is empty.
func (p *Profiles) HandleProfiles(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	names, d := j.Request.Profiles.Users, chat.DirectoryOf(p.Service)
	if err := checkUsers(names); err != nil {
		return nil, err
	}
	users, err := d.Find(ctx, j.Who.Tenant, names...)
	if err == nil {
		err = d.Load(ctx, slices.DeleteFunc(slices.Clone(users), parley.UserID.IsZero)...)
	}
	if err != nil {
		return nil, err
	}
	p.presence.holdHints(ctx, j)
	return convert.Build(ctx, p.Service, func(e *convert.Encoder) *wire.ServerMessage {
		out := make([]*wire.Profile, len(users))
		for i, u := range users {
			_, profile := e.Person(u)
			out[i] = wireProfile(names[i], profile, u == j.Who.User)
		}
		return profiles(out...)
	})
}

// HandleSearchUsers is the work.Handler of a user search.
func (p *Profiles) HandleSearchUsers(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	if err := p.scans.Begin(ctx, j.Who.User, false); err != nil {
		return nil, err
	}
	defer p.scans.End(j.Who.User)
	q := j.Request.SearchUsers
	users, err := chat.SearchUsers(ctx, p.Service, j.Who, q.Query, int(q.Limit))
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, p.Service, func(e *convert.Encoder) *wire.ServerMessage {
		out := make([]*wire.Profile, len(users))
		for i, u := range users {
			name, profile := e.Person(u)
			out[i] = wireProfile(name, profile, false)
		}
		return profiles(out...)
	})
}

// HandleSetProfile is the work.Handler of a request to change the user's profile.
func (p *Profiles) HandleSetProfile(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.SetProfile
	newName, err := actions.OwnName(p.Service, j.Who, q.Name)
	if err != nil {
		return nil, err
	}
	change := chat.ProfileChange{Name: newName, Picture: q.Picture, HideReads: q.HideReads}
	if q.LastSeenTo != nil {
		if *q.LastSeenTo < wire.Audience_AUDIENCE_SHARED || *q.LastSeenTo > wire.Audience_AUDIENCE_NOBODY {
			return nil, fmt.Errorf("%w: unknown last-seen audience %d", parley.BadRequest, *q.LastSeenTo)
		}
		to := parley.Privacy(*q.LastSeenTo)
		change.LastSeenTo = &to
	}
	name, now, err := p.set(ctx, j, change)
	return profiles(wireProfile(name, now, true)), err
}

// Set changes a profile for a caller without a session. It runs at the user's home.
func (p *Profiles) Set(ctx context.Context, who parley.Identity, change chat.ProfileChange) (chat.Profile, error) {
	j := work.Job{Who: who}
	_, now, err := p.set(ctx, &j, change)
	if j.Then != nil {
		j.Then()
	}
	p.Sockets.Flush()
	return now, err
}

// set changes a profile, and notifies the user's other sessions and this shard's watchers. The
// directory notifies the other shards.
func (p *Profiles) set(ctx context.Context, j *work.Job, change chat.ProfileChange) (name string, now chat.Profile, err error) {
	who := j.Who
	before, _ := p.Service.Profile(who.User)
	if change.Picture != nil {
		if err := p.pictures.ClaimPicture(ctx, who, *change.Picture); err != nil {
			return "", now, err
		}
	}
	if _, err := p.Service.SetProfile(ctx, who, change); err != nil {
		return "", now, err
	}
	if change.Picture != nil {
		p.pictures.ReleasePicture(ctx, who, before.Picture)
	}
	p.presence.refreshViewers(ctx, who.User)
	p.presence.lockOrder(ctx)
	j.Then = p.presence.order.Unlock
	name, now = p.Service.Person(who.User) // read under the lock, so that the last hint has all concurrent changes
	if now != before {
		own := slices.DeleteFunc(p.Sockets.Sessions(who.User, nil), func(s wire.SessionID) bool { return s == j.Session })
		p.hint(own, profiles(wireProfile(name, now, true)))
		p.presence.notifyProfile(who.User, before, now)
	}
	return name, now, nil
}

// Block blocks or unblocks another user, and updates the presence that each sees of the other.
// It runs at the blocker's home.
func (p *Profiles) Block(ctx context.Context, who parley.Identity, other parley.UserID, on bool) error {
	if other == who.User {
		return fmt.Errorf("%w: users cannot block themselves", parley.BadRequest)
	}
	if err := p.Service.Block(ctx, who, other, on); err != nil {
		return err
	}
	p.Status.PublishBlock(who.User, other)
	p.presence.blockChanged(context.WithoutCancel(ctx), who.User, other)
	return nil
}
