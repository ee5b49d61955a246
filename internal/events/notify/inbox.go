package notify

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/events/push"
)

// inboxMax limits the changes of settings and addresses that wait. Beyond it all badges are checked.
const inboxMax = 200_000

// inbox is what reaches the planner other than through the outbox, from goroutines that cannot
// wait for a turn. A crash loses it, and the check of all badges at the next start makes up for that.
type inbox struct {
	sweep atomic.Bool // all badges are to be checked

	mu      sync.Mutex               // guards below
	changes map[slot]parley.TenantID // see chat.Recipients.Watch
	news    newsBox
}

func (p *Planner) watch(who parley.Identity, c parley.ConversationID) {
	defer p.signal()
	in := &p.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.changes == nil {
		in.changes = make(map[slot]parley.TenantID)
	}
	if len(in.changes) < inboxMax {
		in.changes[slot{who.User, c}] = who.Tenant
	} else {
		in.sweep.Store(true)
	}
}

// Missed implements push.Source.
func (p *Planner) Missed(u parley.UserID, lost bool) {
	if !lost && p.shards == nil { // one dispatcher keeps the order of a user's badges
		return
	}
	late := !lost && p.isHome(u)
	defer p.signal()
	p.inbox.mu.Lock()
	defer p.inbox.mu.Unlock()
	p.inbox.news.add(u, news{Unknown: !late, Lost: lost, late: late})
}

// Registered implements push.Source.
func (p *Planner) Registered(ctx context.Context, n *push.Notification, late bool) (bool, error) {
	var devices []chat.PushTarget
	switch {
	case p.isHome(n.User):
		devices = p.addresses.Of(n.User)
	case !late:
		return true, nil
	default:
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		found, err := callDevices.Call(ctx, p.shards.peers, p.shards.users.Home(n.User), []parley.UserID{n.User})
		if err != nil {
			return false, err
		}
		devices = found[n.User].Devices
	}
	return slices.ContainsFunc(devices, func(t chat.PushTarget) bool { return t.Address == n.Address.Address }), nil
}

// readInbox empties the inbox. After an error it still has the changes.
func (p *Planner) readInbox(ctx context.Context) (err error) {
	in := &p.inbox
	in.mu.Lock()
	changes, box := in.changes, in.news
	in.changes, in.news = nil, nil
	in.mu.Unlock()
	for u, n := range box {
		p.note(u, n)
	}
	var reviews []review
	var registered []push.Registered
	for at, tenant := range changes {
		if !at.conversation.IsZero() {
			reviews = append(reviews, review{parley.Identity{Tenant: tenant, User: at.user}, at.conversation, causeSettings})
			continue
		}
		r := push.Registered{User: at.user}
		for _, t := range p.addresses.Of(at.user) {
			r.Addresses = append(r.Addresses, t.Address)
		}
		registered = append(registered, r)
		p.badgeChanged(at.user) // for a new phone, and to learn when their mutes end
	}
	if len(registered) > 0 {
		err = p.queue.Retain(ctx, registered)
		if err != nil {
			err = fmt.Errorf("cancel notifications: %w", err)
		}
	}
	if err == nil && len(reviews) > 0 {
		p.reviewAll(ctx, reviews)
		err = p.flush(ctx)
	}
	if err != nil {
		for at, tenant := range changes {
			p.watch(parley.Identity{Tenant: tenant, User: at.user}, at.conversation)
		}
	}
	return err
}
