package notify

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events/push"
)

// inboxMax limits the changes of conversations, and those of addresses, that wait. Beyond it all badges are checked.
const inboxMax = 200_000

// inbox is what reaches the planner other than through the outbox, from goroutines that cannot
// wait for a turn. A crash loses it, and the check of all badges at the next start makes up for that.
type inbox struct {
	sweep atomic.Bool // all badges are to be checked

	mu        sync.Mutex               // guards below
	changes   map[slot]parley.TenantID // of conversations; see chat.Recipients.Watch
	addresses map[parley.UserID]bool   // the users whose addresses may have changed
	news      newsBox
	paused    time.Time // until when changes leave the providers' queues to others
}

func (p *Planner) watch(who parley.Identity, c parley.ConversationID) {
	defer p.signal()
	in := &p.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.changes == nil {
		in.changes = make(map[slot]parley.TenantID)
	}
	if in.addresses == nil {
		in.addresses = make(map[parley.UserID]bool)
	}
	switch {
	case c.IsZero() && len(in.addresses) < inboxMax:
		in.addresses[who.User] = true
	case !c.IsZero() && len(in.changes) < inboxMax:
		in.changes[slot{who.User, c}] = who.Tenant
	default:
		in.sweep.Store(true)
	}
}

// takeReviews removes a page of changes. A deleted channel has one for each follower, and those
// must not overflow the providers' queues.
func (in *inbox) takeReviews(hurry, crowded bool) (page []review) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !hurry && time.Now().Before(in.paused) {
		return nil
	}
	for at, tenant := range in.changes {
		if len(page) == pageSize {
			break
		}
		page = append(page, review{parley.Identity{Tenant: tenant, User: at.user}, at.conversation, causeSettings})
		delete(in.changes, at)
	}
	if len(in.changes) == 0 {
		in.changes = nil // frees the memory of a burst
	} else if crowded {
		in.paused = time.Now().Add(crowdedPause)
	}
	return page
}

// pending reports whether changes wait, and how long it is until their next page.
func (in *inbox) pending() (wait time.Duration, ok bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return time.Until(in.paused), len(in.changes) > 0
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

// readInbox takes the news, the addresses and a page of changes. After an error the inbox still has the last two.
func (p *Planner) readInbox(ctx context.Context, hurry bool) (err error) {
	in := &p.inbox
	in.mu.Lock()
	addresses, box := in.addresses, in.news
	in.addresses, in.news = nil, nil
	in.mu.Unlock()
	for u, n := range box {
		p.note(u, n)
	}
	reviews := in.takeReviews(hurry, p.opts.Queued != nil && p.opts.Queued() >= crowdedFrom)
	var registered []push.Registered
	for u := range addresses {
		r := push.Registered{User: u}
		for _, t := range p.addresses.Of(u) {
			r.Addresses = append(r.Addresses, t.Address)
		}
		registered = append(registered, r)
		p.badgeChanged(u) // for a new phone or a reinstated user, and to learn when their mutes end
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
		for u := range addresses {
			p.watch(parley.Identity{User: u}, parley.ConversationID{})
		}
		for _, r := range reviews {
			p.watch(r.who, r.conversation)
		}
	}
	return err
}
