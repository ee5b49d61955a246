package chat

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Recipients answers what a notification service asks about conversations. It changes nothing.
type Recipients struct{ Addresses *PushAddresses }

// Members appends the members of a conversation who may have a push address. Unless lacking
// is 0, it leaves out those who have received that message or have nothing unread. In a channel
// the members are its staff. It allocates only to grow the list or to load the row.
func (r Recipients) Members(
	ctx context.Context, list []parley.UserID, tenant parley.TenantID, c parley.ConversationID, lacking parley.Seq,
) ([]parley.UserID, error) {
	return r.members(ctx, list, tenant, c, memberFilter{lacking: lacking})
}

// Behind is Members for those who have not read a message. With delivered, it leaves out those
// who have read all that they have received.
func (r Recipients) Behind(
	ctx context.Context, list []parley.UserID, tenant parley.TenantID, c parley.ConversationID, seq parley.Seq, delivered bool,
) ([]parley.UserID, error) {
	return r.members(ctx, list, tenant, c, memberFilter{unread: seq, delivered: delivered})
}

// memberFilter holds the conditions of Members and Behind. The zero value passes every member,
// and a member who may have been notified of a thread passes every filter.
type memberFilter struct {
	lacking, unread parley.Seq
	delivered       bool
}

func (f memberFilter) passes(m rules.Member) bool {
	if m.Row.HasThreads() && ((f.unread != 0 && !f.delivered) || len(m.UnreadThreads()) > 0) { // watermarks pass unread replies
		return true
	}
	return (f.lacking == 0 || (m.Delivered() < f.lacking && m.Counts().Unread() > 0)) &&
		(f.unread == 0 || m.Read() < f.unread) && (!f.delivered || m.Delivered() > m.Read())
}

func (r Recipients) members(
	ctx context.Context, list []parley.UserID, tenant parley.TenantID, c parley.ConversationID, f memberFilter,
) ([]parley.UserID, error) {
	e, inMemory := r.Addresses.service.engine, false
	p := e.Partition(tenant, c)
	e.View(p, func(v *engine.View) {
		if at := v.Conversation(c); at != nil {
			list, inMemory = r.appendMembers(list, at, tenant, f), true
		}
	})
	if inMemory {
		return list, nil
	}
	var loaded []parley.UserID
	err := e.Look(ctx, p, c, func(_ *engine.View, at *engine.Conversation) { loaded = r.appendMembers(nil, at, tenant, f) })
	return append(list, loaded...), err
}

func (r Recipients) appendMembers(list []parley.UserID, at *engine.Conversation, tenant parley.TenantID, f memberFilter) []parley.UserID {
	row, ok := rules.RowOf(at, tenant)
	for i := 0; ok && i < row.Members(); i++ {
		m := row.Place(i)
		if m.Role() != 0 && f.passes(m) && r.Addresses.may(m.User()) {
			list = append(list, m.User())
		}
	}
	return list
}

// Followers appends the followers of a channel who may have a push address. It reads the
// whole list of followers.
func (r Recipients) Followers(ctx context.Context, list []parley.UserID, channel parley.ConversationID) ([]parley.UserID, error) {
	lines, err := r.Addresses.service.engine.Conversations(ctx, parley.UserID(channel))
	for i := range lines {
		if u := parley.UserID(lines[i].Conversation); !lines[i].Left && r.Addresses.may(u) {
			list = append(list, u)
		}
	}
	return list, err
}

// Recipient is the state of a conversation for one member or follower.
type Recipient struct {
	// Received is the last message that the user has received, has read or may not read.
	// They may read every later one.
	Received parley.Seq
	Muted    bool // or archived: the conversation does not count in the badge
	Unread   uint64

	Title    string
	Lifetime time.Duration // of new messages; 0 if they do not expire

	// Read is Received without the messages that were only delivered.
	Read parley.Seq
	// Last is the newest message that the user may have been notified of, and Created is when the
	// conversation began. Both are also set for a user who has left. Created is zero after a deletion.
	Last    parley.Seq
	Created time.Time

	Threads int                    // with unread replies; see UnreadThreads
	threads *[]parley.UnreadThread // a pointer keeps the struct comparable
}

// UnreadThreads returns the followed threads in which the recipient has unread replies.
func (to *Recipient) UnreadThreads() []parley.UnreadThread {
	if to.threads == nil {
		return nil
	}
	return *to.threads
}

// Find reports false for a user who is no member, or who has blocked the peer.
func (r Recipients) Find(ctx context.Context, who parley.Identity, c parley.ConversationID) (to Recipient, ok bool, err error) {
	s := r.Addresses.service
	var w Waits
	now := s.now()
	err = s.lookPlace(ctx, who, c, func(m rules.Member, last parley.Seq) {
		ok = m.Role() != 0 && !m.Flag(rules.FlagBlocks)
		if ok {
			w = waitsOf(c, m, now)
			waiting := m.Waiting()
			to = Recipient{
				Received: max(m.Delivered(), m.Read(), m.Newest().From-1), Muted: w.muted,
				Title: m.Row.Info().Title, Lifetime: time.Duration(rules.ShorterLife(m.Row.Timer(), s.retention)) * time.Second,
				Read: waiting.Read,
			}
			if w.threads > 0 {
				to.Threads, to.threads = w.threads, new(waiting.Threads)
			}
		}
		to.Last = min(cmp.Or(m.Newest().To, last), last)
		if m.Row.Floor() == 0 {
			to.Created = rules.TimeOf(m.Row.Created())
		}
	})
	if err == nil && to.Last == 0 { // a former follower has no place, and neither has a member after a deletion
		err = s.engine.Look(ctx, s.engine.Partition(who.Tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
			if row, found := rules.StoredRow(at, who.Tenant); found && row.Deleted() {
				to.Last = row.Floor()
			} else if found && c.IsChannel() {
				to.Last, to.Created = at.Last(), rules.TimeOf(row.Created())
			}
		})
	}
	if err == nil {
		err = s.recount(ctx, who, c, w.recount, &w.counts)
	}
	to.Unread = w.counts.Unread()
	return to, ok && err == nil, err
}

// Holders returns the users of this shard who may have a push address, some more than once.
func (r Recipients) Holders() []parley.UserID {
	r.Addresses.mu.Lock()
	defer r.Addresses.mu.Unlock()
	return slices.Collect(maps.Values(r.Addresses.owners))
}

// Watch has f called for the changes that concern notifications and that the Outbox does not name the
// user for: they have muted, archived or blocked a conversation or undone that, have read or unfollowed
// one of its threads, or it was deleted. With the zero conversation, one of their addresses may have come or gone.
// The applier calls f, so it must not wait.
// Deletions are reported only by a service with a Deliverer.
func (r Recipients) Watch(f func(who parley.Identity, c parley.ConversationID)) {
	r.Addresses.service.watcher.Store(&f)
}

// reportToWatcher is called with a batch of one command that is done.
func (s *Service) reportToWatcher(b *engine.Batch) {
	f := s.watcher.Load()
	if f == nil || b.Err != nil || b.Results[0].Code != parley.OK || b.Results[0].Repeat {
		return
	}
	c := &b.Commands[0]
	switch d := (rules.Decoder{Rest: c.Body}); c.Kind {
	case rules.KindPrefer:
		id, u, what := d.Conversation(), d.User(), d.U8()
		if what == rules.PreferMute || what == rules.PreferArchive || what == rules.PreferBlock {
			(*f)(parley.Identity{Tenant: c.Tenant, User: u}, id)
		}
	case rules.KindMarkThread, rules.KindFollowThread:
		id, u := d.Conversation(), d.User()
		(*f)(parley.Identity{Tenant: c.Tenant, User: u}, id)
	case rules.KindSetPush, rules.KindDropPush, rules.KindRevoke, rules.KindWithdraw, rules.KindRetire, rules.KindErase, rules.KindSuspend:
		(*f)(parley.Identity{Tenant: c.Tenant, User: d.User()}, parley.ConversationID{})
	}
}

// deliver passes what was applied to the service's Deliverer.
func (s *Service) deliver(x *rules.Effects) {
	_, wholeRuns := s.opts.Deliverer.(rules.WholeRuns)
	x.Deliver(watchedDeliverer{s}, wholeRuns)
}

// watchedDeliverer is a service's Deliverer that also reports the members of deleted conversations to
// the watcher. Nothing else knows them afterwards.
type watchedDeliverer struct{ s *Service }

// Deliver implements Deliverer.
func (d watchedDeliverer) Deliver(told []Told) {
	if f := d.s.watcher.Load(); f != nil {
		for i := range told {
			if t := &told[i]; t.Deleted {
				for _, u := range t.To {
					(*f)(parley.Identity{Tenant: t.Tenant, User: u}, t.Conversation)
				}
			}
		}
	}
	d.s.opts.Deliverer.Deliver(told)
}

// Delivered implements Deliverer.
func (d watchedDeliverer) Delivered() { d.s.opts.Deliverer.Delivered() }
