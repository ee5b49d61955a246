package notify

import (
	"container/heap"
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/shard"
)

// A user's home remembers the badge that their phones were sent last. An interval after anything
// that may have changed the badge, it computes it, and sends it if it differs. It counts nothing
// itself, so a check too many costs only time.

const (
	sweepPause = 2 * time.Millisecond // between two users, when all are checked
	// A check that has failed is repeated after iconRetryMin, doubling up to iconRetryMax.
	iconRetryMin = time.Second
	iconRetryMax = time.Minute
	// raceWindow is how far apart two shards must send to be sure of the order at the provider.
	raceWindow = 3 * push.OnTime
)

// icon is the state of a user's phones.
type icon struct {
	user  parley.UserID
	badge uint64
	known bool // the phones were sent badge last

	phones uint64 // a hash of their devices and addresses at the last check

	sender   shard.ID // of badge
	sent     time.Time
	resend   time.Time // when badge is sent again, because another shard's may have overtaken it
	failures int

	due   time.Time // of the next check; zero if none is planned
	index int       // in icons.queue, if one is
}

// icons has at most one entry for each user of this shard with an APNs or FCM address.
type icons struct {
	all    map[parley.UserID]*icon
	queue  iconQueue
	seed   maphash.Seed
	paused time.Time // until when the providers' queues have the right of way
}

// iconQueue is a heap by the time of the next check.
type iconQueue []*icon

// Len implements heap.Interface.
func (q *iconQueue) Len() int { return len(*q) }

// Less implements heap.Interface.
func (q *iconQueue) Less(i, j int) bool { return (*q)[i].due.Before((*q)[j].due) }

// Swap implements heap.Interface.
func (q *iconQueue) Swap(i, j int) {
	s := *q
	s[i], s[j] = s[j], s[i]
	s[i].index, s[j].index = i, j
}

// Push implements heap.Interface.
func (q *iconQueue) Push(x any) {
	x.(*icon).index = len(*q)
	*q = append(*q, x.(*icon))
}

// Pop implements heap.Interface.
func (q *iconQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = slices.Delete(*q, len(*q)-1, len(*q))
	last.due = time.Time{}
	return last
}

// setPhones forgets the badge if the phones have changed: a new one may show its former owner's.
func (s *icons) setPhones(u parley.UserID, phones []chat.PushTarget) {
	var sum uint64
	for _, t := range phones {
		sum += maphash.String(s.seed, string(t.Device[:])+t.Address)
	}
	if x := s.all[u]; x != nil && x.phones != sum {
		x.phones, x.known = sum, false
	}
}

func (s *icons) shows(u parley.UserID, badge uint64) bool {
	x := s.all[u]
	return x != nil && x.known && x.badge == badge
}

func (p *Planner) isHome(u parley.UserID) bool {
	return p.shards == nil || p.shards.peers.Owns(p.shards.users.Home(u))
}

// ownShard returns this planner's shard.
func (p *Planner) ownShard() shard.ID {
	if p.shards == nil {
		return 0
	}
	return p.shards.peers.Own().From
}

func isPhone(t chat.PushTarget) bool { return push.HasIcon(t.Provider) }

// iconOf returns nil for a user whose badge this planner does not keep.
func (p *Planner) iconOf(u parley.UserID) *icon {
	x := p.icons.all[u]
	if x == nil && !p.opts.NoBadgeUpdates && slices.ContainsFunc(p.addresses.Of(u), isPhone) {
		x = &icon{user: u}
		p.icons.all[u] = x
	}
	return x
}

// check has an icon checked at a time, or before. It accepts nil and the zero time.
func (p *Planner) check(x *icon, at time.Time) {
	switch {
	case x == nil || at.IsZero():
		return
	case x.due.IsZero():
		x.due = at
		heap.Push(&p.icons.queue, x)
	case at.Before(x.due):
		x.due = at
		heap.Fix(&p.icons.queue, x.index)
	default:
		return
	}
	if x.index == 0 {
		p.signal()
	}
}

// checkAgain follows a failure.
func (p *Planner) checkAgain(x *icon) {
	p.check(x, p.opts.Now().Add(min(iconRetryMin<<min(x.failures, 10), iconRetryMax)))
	x.failures++
}

// badgeChanged notes that a user's badge may have changed.
func (p *Planner) badgeChanged(u parley.UserID) { p.note(u, news{}) }

// badgeSent notes that a notification for one of a user's phones was queued.
func (p *Planner) badgeSent(u parley.UserID, t total) {
	if p.shards != nil {
		p.note(u, news{Sent: !t.partial, Badge: t.unread, Unknown: t.partial, From: p.ownShard()})
	} else if x := p.iconOf(u); x != nil { // nothing else sends, so it needs no check
		x.badge, x.known = t.unread, true
		p.check(x, t.changes)
	}
}

// note applies news, or passes it on to the user's home.
func (p *Planner) note(u parley.UserID, n news) {
	if !p.isHome(u) {
		p.shards.news.add(u, n)
		return
	}
	x, now := p.iconOf(u), p.opts.Now()
	if x == nil {
		return
	}
	if n.Sent {
		if x.sender != n.From && x.badge != n.Badge && now.Sub(x.sent) < raceWindow {
			x.resend = now.Add(raceWindow)
		}
		x.badge, x.known, x.sender, x.sent = n.Badge, true, n.From, now
	}
	if n.late {
		// Only another shard's badge can have been overtaken. If every late badge were sent again, a
		// slow provider would get them without end.
		x.known, x.sent = x.known && x.sender == p.ownShard(), now
	}
	x.known = x.known && !n.Unknown
	if n.Lost {
		p.check(x, now.Add(iconRetryMax))
	} else {
		p.check(x, now.Add(p.opts.Interval))
	}
}

// phoneOwners returns whom a sweep checks. It takes long, so it runs outside a turn.
func (p *Planner) phoneOwners() []parley.UserID {
	return slices.DeleteFunc(p.recipients.Holders(), func(u parley.UserID) bool { return !slices.ContainsFunc(p.addresses.Of(u), isPhone) })
}

// stepIcons checks a page of the icons that are due, and returns how long until there are more.
// After a start or a gap in the events, when anything may have been missed, it plans a check of all.
func (p *Planner) stepIcons(ctx context.Context) (time.Duration, error) {
	var sweep []parley.UserID
	if !p.opts.NoBadgeUpdates && p.inbox.sweep.Swap(false) {
		sweep = p.phoneOwners()
	}
	if err := p.lock(ctx); err != nil {
		p.inbox.sweep.CompareAndSwap(false, len(sweep) > 0)
		return 0, err
	}
	defer p.unlock()
	s, now := &p.icons, p.opts.Now()
	for i, u := range sweep {
		if s.all[u] == nil {
			s.all[u] = &icon{user: u}
		}
		p.check(s.all[u], now.Add(p.opts.Interval+time.Duration(i)*sweepPause))
	}
	if wait := time.Until(s.paused); wait > 0 {
		return wait, nil
	}
	var due []parley.UserID
	for len(due) < pageSize && len(s.queue) > 0 && !s.queue[0].due.After(now) {
		x := heap.Pop(&s.queue).(*icon)
		if !x.resend.IsZero() && !x.resend.After(now) {
			x.known, x.resend = false, time.Time{}
		}
		due = append(due, x.user)
	}
	if len(due) > 0 && p.opts.Queued != nil && p.opts.Queued() >= crowdedFrom {
		s.paused = time.Now().Add(crowdedPause)
	}
	err := p.checkIcons(ctx, due)
	if len(s.queue) == 0 {
		return time.Hour, err
	}
	return max(s.queue[0].due.Sub(p.opts.Now()), min(p.opts.Interval/100, crowdedPoll)), err // a busy server checks many at once
}

// checkIcons drafts a badge update for each user. flush leaves out those that are not needed.
func (p *Planner) checkIcons(ctx context.Context, users []parley.UserID) error {
	p.shards.fetch(ctx, users)
	for _, u := range users {
		to, err := p.recipient(ctx, u)
		to.Devices = slices.DeleteFunc(to.Devices, func(t chat.PushTarget) bool { return !isPhone(t) })
		if err == nil && len(to.Devices) == 0 {
			delete(p.icons.all, u)
		} else if err == nil {
			p.icons.setPhones(u, to.Devices)
			p.skip(ctx, p.addClear(ctx, &to, parley.ConversationID{}, 0), parley.ConversationID{})
		}
	}
	err := p.flush(ctx)
	for _, u := range users {
		x := p.icons.all[u]
		switch t, computed := p.draft.totals[u]; {
		case x == nil:
		case err != nil || !computed || t.partial:
			p.checkAgain(x)
		case !t.changes.IsZero() && t.changes.Before(p.opts.Now()): // the mute has not ended by another shard's clock
			p.checkAgain(x)
			p.check(x, x.resend)
		default:
			x.failures = 0
			p.check(x, t.changes)
			p.check(x, x.resend)
		}
	}
	return err
}
