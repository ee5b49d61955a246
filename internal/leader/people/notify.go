package people

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/status"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/wire"
)

// The functions of this file may wait for workers, a disk and other shards, so the poller and
// the applier must not call them. FirstMessage is the exception.

// OnlineChanged notifies the watchers of a user of this shard, on all shards, that the user has
// come online or gone offline.
func (p *Presence) OnlineChanged(u parley.UserID, online bool) {
	p.Status.PublishStatus(u)
	p.StatusChanged(u, p.Status.Local(u, online))
}

// StatusChanged implements status.Listener.
func (p *Presence) StatusChanged(u parley.UserID, s status.Status) {
	p.refreshViewers(p.Pool.Context(), u)
	p.order.Lock()
	defer p.order.Unlock()
	p.notify(u, p.Watches.Viewers(u), s, false, false)
}

// BlockChanged implements status.Listener. It shows two users how they now appear to each other.
func (p *Presence) BlockChanged(a, b parley.UserID) { p.blockChanged(p.Pool.Context(), a, b) }

func (p *Presence) blockChanged(ctx context.Context, a, b parley.UserID) {
	for _, pair := range [][2]parley.UserID{{a, b}, {b, a}} {
		p.resend(ctx, pair[0], true, func(v watch.Viewer) bool { return v.Who.User == pair[1] })
	}
}

// FirstMessage shows the watchers of a conversation the presence of a user whose first message
// there has made it visible. It does not wait, and drops the hint if no worker is available.
func (p *Presence) FirstMessage(who parley.Identity, c parley.ConversationID) {
	if p.Watches.IsWatched(watch.Key{Tenant: who.Tenant, Conversation: c}) {
		_ = p.Pool.Go(who, func(ctx context.Context) {
			p.resend(ctx, who.User, false, func(v watch.Viewer) bool { return v.Conversation == c && v.Who.User != who.User })
		})
	}
}

func (p *Presence) refreshViewers(ctx context.Context, u parley.UserID) {
	if chat.PeersOf(p.Service) == nil {
		return
	}
	if viewers := p.Watches.Viewers(u); len(viewers) > 0 {
		p.refresh(ctx, usersOf(u, viewers)...)
	}
}

// resend sends a user's current presence to the selected viewers, after their permission changed.
func (p *Presence) resend(ctx context.Context, u parley.UserID, hide bool, selected func(watch.Viewer) bool) {
	if !slices.ContainsFunc(p.Watches.Viewers(u), selected) {
		return
	}
	p.refreshViewers(ctx, u)
	p.Status.Await(ctx, []parley.UserID{u})
	p.lockOrder(ctx)
	defer p.order.Unlock()
	p.notifyCurrent(u, slices.DeleteFunc(p.Watches.Viewers(u), func(v watch.Viewer) bool { return !selected(v) }), hide)
}

// notifyCurrent is notify with the user's current status.
func (p *Presence) notifyCurrent(u parley.UserID, viewers []watch.Viewer, hide bool) {
	all, degraded := p.Status.Get(p.Pool.Context(), []parley.UserID{u}, nil)
	p.notify(u, viewers, all[u], degraded && !all[u].Online, hide)
}

// notify sends a user's status to the viewers who may see it now. If hide is set, it reports
// the user as hidden to the others. The caller holds p.order.
func (p *Presence) notify(u parley.UserID, viewers []watch.Viewer, s status.Status, degraded, hide bool) {
	if len(viewers) == 0 || !chat.DirectoryOf(p.Service).Cached(u) {
		return
	}
	allowed, denied := p.authorize(u, viewers)
	name, _ := p.Service.Subject(u)
	p.hint(allowed, &wire.ServerMessage{Presences: &wire.Presences{
		Presences: []*wire.Presence{{User: name, Online: s.Online, LastSeen: s.LastSeen}}, Degraded: degraded,
	}})
	if hide {
		p.hint(denied, &wire.ServerMessage{Presences: &wire.Presences{Presences: []*wire.Presence{{User: name, Hidden: true}}}})
	}
	p.Sockets.Flush()
}

// authorize divides the viewers' sessions by whether they may see a user's presence.
func (p *Presence) authorize(u parley.UserID, viewers []watch.Viewer) (allowed, denied []wire.SessionID) {
	ctx := p.Pool.Context()
	for len(viewers) > 0 {
		v, n := viewers[0], 1 // a session has one entry for each conversation through which it watches
		for n < len(viewers) && viewers[n].Session == v.Session {
			n++
		}
		ok, err := p.visible(u, v.Who, func() (bool, error) {
			for _, through := range viewers[:n] {
				if ok, err := chat.SharesIn(ctx, p.Service, v.Who, u, through.Conversation); ok || err != nil {
					return ok, err
				}
			}
			return false, nil
		})
		if err != nil && ctx.Err() == nil {
			p.Replies.Failed(err)
		}
		if ok {
			allowed = append(allowed, v.Session)
		} else {
			denied = append(denied, v.Session)
		}
		viewers = viewers[n:]
	}
	return allowed, denied
}

// ProfileChanged notifies this shard's watchers of a user of another shard. It is for
// chat.Directory.OnChange.
func (p *Presence) ProfileChanged(u parley.UserID, before, now chat.Profile) {
	if now == before {
		return
	}
	p.refreshViewers(p.Pool.Context(), u)
	p.order.Lock()
	defer p.order.Unlock()
	if chat.DirectoryOf(p.Service).Cached(u) {
		p.notifyProfile(u, before, now)
	}
}

// notifyProfile sends a changed profile to the other users who watch its owner. The caller holds p.order.
func (p *Presence) notifyProfile(u parley.UserID, before, now chat.Profile) {
	viewers := p.Watches.Viewers(u)
	name, exists := p.Service.Subject(u)
	before.Metadata = now.Metadata // others do not even learn that it has changed
	if len(viewers) == 0 || !exists || before == now {
		return
	}
	var to []wire.SessionID
	for _, v := range viewers {
		repeated := len(to) > 0 && to[len(to)-1] == v.Session
		if v.Who.User == u || repeated || p.Service.Apart(v.Who.User, u) {
			continue
		}
		if ok, err := p.isMember(p.Pool.Context(), v.Who, v.Conversation); err != nil {
			p.Replies.Failed(err)
		} else if ok {
			to = append(to, v.Session)
		}
	}
	p.hint(to, profiles(wireProfile(name, now, false)))
	if now.LastSeenTo != before.LastSeenTo {
		p.notifyCurrent(u, viewers, true)
	}
	p.Sockets.Flush()
}
