// Package people handles what concerns users rather than conversations: sessions, devices,
// profiles, presence and typing.
package people

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/status"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Sockets is the part of leader.Sockets that finds, notifies and closes sessions.
type Sockets interface {
	Hint(to []wire.SessionID, m *wire.ServerMessage)
	Sessions(u parley.UserID, into []wire.SessionID) []wire.SessionID
	Device(session wire.SessionID) (parley.DeviceID, bool)
	EndDevice(u parley.UserID, d parley.DeviceID, code wire.CloseCode, reason string)
	Flush()
}

// Options are the parts that the types of this package work with.
type Options struct {
	Service *chat.Service
	Sockets Sockets
	Pool    *work.Pool
	Replies *work.Replier
	Watches *watch.Table
	Status  *status.Source
	Hints   *atomic.Uint64 // counts the hints
}

func (o *Options) hint(to []wire.SessionID, m *wire.ServerMessage) {
	if len(to) > 0 {
		o.Hints.Add(1)
		o.Sockets.Hint(to, m)
	}
}

// isMember reports whether a user is a member of a conversation. It may wait for a disk.
func (o *Options) isMember(ctx context.Context, who parley.Identity, c parley.ConversationID) (bool, error) {
	_, err := o.Service.Description(ctx, who, c)
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return err == nil, err
}

// refreshTimeout limits how long a hint or a presence reply waits for users' homes.
const refreshTimeout = time.Second

// refresh fetches the privacy settings of users, and reports whether it has them all. Checks that
// involve the others fail closed. The end of ctx does not stop it, because hints to others depend on it.
func (o *Options) refresh(ctx context.Context, users ...parley.UserID) bool {
	d := chat.DirectoryOf(o.Service)
	if d.Current(users...) {
		return true
	}
	defer yield.Park(ctx, yield.Call).Resume()
	ctx, cancel := context.WithTimeout(o.Pool.Context(), refreshTimeout)
	defer cancel()
	return d.Load(ctx, users...) == nil && d.Current(users...)
}

// usersOf returns a user and those who watch them.
func usersOf(u parley.UserID, viewers []watch.Viewer) []parley.UserID {
	users := append(make([]parley.UserID, 0, len(viewers)+1), u)
	for _, v := range viewers {
		users = append(users, v.Who.User)
	}
	return users
}

// usersMax is how many users one request may name.
const usersMax = 200

func checkUsers(subjects []string) error {
	if len(subjects) > usersMax {
		return fmt.Errorf("%w: %d users in one request, the limit is %d", parley.BadRequest, len(subjects), usersMax)
	}
	return nil
}

// Presence shows sessions who is online. Permission is checked for every reply and every hint,
// not when a watch begins.
type Presence struct {
	Options

	// order keeps a reply from overtaking a hint about a change that the reply does not include,
	// which would leave the client with the old state. A request holds it shared from reading
	// the state until after the reply, and a notification holds it exclusively. Nobody holds it
	// while waiting for another shard, and the poller and the applier never take it.
	order sync.RWMutex
}

// NewPresence returns the presence handlers.
func NewPresence(opts Options) *Presence { return &Presence{Options: opts} }

// holdHints delays all notifications until after a job's reply.
func (p *Presence) holdHints(ctx context.Context, j *work.Job) {
	if !p.order.TryRLock() { // a notification may be waiting for Redis
		defer yield.Park(ctx, yield.Call).Resume()
		p.order.RLock()
	}
	j.Then = p.order.RUnlock
}

// lockOrder takes the lock for a notification.
func (p *Presence) lockOrder(ctx context.Context) {
	if !p.order.TryLock() {
		defer yield.Park(ctx, yield.Commit).Resume()
		p.order.Lock()
	}
}

// visible reports whether a viewer may see a user's presence. It calls shared, which reports
// whether they share a conversation, only if that decides.
func (p *Presence) visible(u parley.UserID, to parley.Identity, shared func() (bool, error)) (bool, error) {
	if u == to.User {
		return true, nil
	}
	if p.Service.Apart(u, to.User) { // also if the settings of either are not current
		return false, nil
	}
	profile, ok := p.Service.Profile(u)
	switch {
	case !ok || profile.LastSeenTo == parley.Nobody:
		return false, nil
	case profile.LastSeenTo == parley.Everybody:
		return true, nil
	}
	return shared()
}

// subject is one user in a presence reply.
type subject struct {
	name    string
	user    parley.UserID
	visible bool
}

func visibleUsers(subjects []subject) (users []parley.UserID) {
	for _, s := range subjects {
		if s.visible {
			users = append(users, s.user)
		}
	}
	return users
}

func (p *Presence) reply(ctx context.Context, subjects []subject, fetched status.Fetched, degraded bool) *wire.ServerMessage {
	all, incomplete := p.Status.Get(ctx, visibleUsers(subjects), fetched)
	out := &wire.Presences{Presences: make([]*wire.Presence, len(subjects)), Degraded: degraded || incomplete}
	for i, s := range subjects {
		out.Presences[i] = &wire.Presence{User: s.name, Hidden: !s.visible}
		if s.visible {
			out.Presences[i].Online, out.Presences[i].LastSeen = all[s.user].Online, all[s.user].LastSeen
		}
	}
	return &wire.ServerMessage{Presences: out}
}

// HandlePresence is the work.Handler of a presence request. An unknown user looks like a hidden one.
func (p *Presence) HandlePresence(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	names := j.Request.Presence.Users
	if err := checkUsers(names); err != nil {
		return nil, err
	}
	subjects, degraded := p.find(ctx, j.Who, names)
	// Do what is slow before hints are held: lists may be long, on disk, or on other shards.
	shared := make(map[parley.UserID]bool)
	for i := range subjects {
		s := &subjects[i]
		if s.user.IsZero() {
			continue
		}
		var err error
		s.visible, err = p.visible(s.user, j.Who, func() (_ bool, err error) {
			if _, asked := shared[s.user]; !asked {
				shared[s.user], err = p.Service.Share(ctx, j.Who, parley.Identity{Tenant: j.Who.Tenant, User: s.user})
			}
			return shared[s.user], err
		})
		if errors.Is(err, parley.Unavailable) && chat.PeersOf(p.Service) != nil {
			s.visible, shared[s.user], degraded = false, false, true
		} else if err != nil {
			return nil, err
		}
	}
	fetched := p.Status.Fetch(ctx, visibleUsers(subjects))
	p.holdHints(ctx, j)
	for i := range subjects { // settings may have changed meanwhile
		if s := &subjects[i]; s.visible {
			s.visible, _ = p.visible(s.user, j.Who, func() (bool, error) { return shared[s.user], nil })
		}
	}
	return p.reply(ctx, subjects, fetched, degraded), nil
}

// find looks up users and their settings. It leaves the ID zero for those who are unknown or whose
// home is unreachable, and reports whether there are any of the latter.
func (p *Presence) find(ctx context.Context, who parley.Identity, names []string) (subjects []subject, degraded bool) {
	d := chat.DirectoryOf(p.Service)
	ids, err := d.Find(ctx, who.Tenant, names...)
	subjects, users := make([]subject, len(names)), []parley.UserID{who.User}
	for i, name := range names {
		s := &subjects[i]
		s.name = name
		if err == nil {
			s.user = ids[i]
		} else if cached, ok := d.UsersNow(who.Tenant, names[i:i+1]); ok {
			s.user = cached[0]
		}
		if !s.user.IsZero() {
			users = append(users, s.user)
		}
	}
	return subjects, !p.refresh(ctx, users...) || err != nil
}
