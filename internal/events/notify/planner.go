// Package notify decides who gets a push notification, and when. Its Planner consumes the
// event outbox a grace period late, and notifies the members whose devices have not confirmed
// delivery by then. It also clears notifications, and keeps the badges of phones right.
// docs/features/notifications.md has the rules.
package notify

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
)

// The defaults of Options.
const (
	DefaultGrace    = 3 * time.Second
	DefaultInterval = 5 * time.Second

	DefaultUnreadAfter = time.Minute
)

const (
	ageMax = 24 * time.Hour // of a message that is worth a notification
	// addressLife is how long an address is used after its last registration, which needs a valid
	// token. It ends the notifications of users who have lost access.
	addressLife = 30 * 24 * time.Hour

	redoMargin = 10 * time.Second // with the interval, how much is planned again after a crash
	batchMax   = 4096             // events
	pageSize   = 256              // users that are planned without letting other work in
	flushSize  = 1024             // notifications that are collected before they are queued
)

// Options tune a Planner. The zero value is ready for production.
type Options struct {
	// Grace is how long a member's devices have to confirm delivery.
	Grace time.Duration
	// Interval is the least time between two notifications for one conversation.
	Interval time.Duration
	// UnreadAfter is how long a message that a device has confirmed can stay unread before it is
	// notified all the same. If it is negative, such a message is never notified.
	UnreadAfter time.Duration
	// NoBadgeUpdates leaves out the pushes that only correct a badge.
	NoBadgeUpdates bool
	// HidePreviews keeps message text out of all notifications.
	HidePreviews bool
	// Queued, if set, returns how many notifications wait for their providers. While there are
	// many, large conversations are planned slowly, so that they do not overflow the queue.
	Queued func() int

	Now    func() time.Time // default time.Now; must agree with the store's clock
	Logger *slog.Logger     // default slog.Default()
}

// Stats describe a Planner. The counters start at 0 with the process.
type Stats struct {
	Messages uint64 // notifications of type message that were queued, one for each device
	Clears   uint64 // likewise, of type clear
	Stale    uint64 // messages that were too old when their event was read
	Failures uint64 // users or conversations that were skipped because the store could not be read
	Waiting  int    // conversations that are in their interval or are being paged through
}

// Planner turns events into notifications.
type Planner struct {
	service    *chat.Service
	addresses  *chat.PushAddresses
	recipients chat.Recipients
	queue      push.Queue
	opts       Options

	stop    context.CancelFunc
	running sync.WaitGroup
	wake    chan struct{} // run has new work
	inbox   inbox

	messages, clears, stale, failures atomic.Uint64
	waiting                           atomic.Int64
	unfinished                        [lanes]atomic.Uint64 // see events.Consumer.Unfinished

	// turn is a lock that guards below. It is fair, so that pages of a large channel alternate
	// with batches of events, and a waiter can give up.
	turn    chan struct{}
	shown   shown
	icons   icons
	rings   rings
	backlog backlog
	draft   draft
	jobs    []job                         // of the batch
	jobOf   map[parley.ConversationID]int // index in jobs
	reviews []review                      // of the batch
	users   []parley.UserID
	shards  *shards // nil unless there are other shards
}

// job is what there is to do in one conversation.
type job struct {
	tenant       parley.TenantID
	conversation parley.ConversationID
	messages     parley.SeqRange // past their grace period; zero if there are none
	author       parley.UserID   // of all those messages; zero if there are several
	overdue      parley.SeqRange // past Options.UnreadAfter; zero if there are none
	gone         parley.Seq      // the newest message that was deleted or has expired; 0 for none
	recount      bool            // there are new messages that notify nobody
	updated      bool            // one of the messages may be the system message that turns encryption on

	first [lanes]chat.Position // the job's oldest event in each lane; 0 for none
}

func (j *job) empty() bool {
	return j.messages.To == 0 && j.overdue.To == 0 && j.gone == 0 && !j.recount
}

// merge adds the work of another job in the same conversation.
func (j *job) merge(o *job) {
	j.tenant, j.conversation, j.gone = o.tenant, o.conversation, max(j.gone, o.gone)
	j.updated, j.recount = j.updated || o.updated, j.recount || o.recount
	if j.messages.To == 0 {
		j.author = o.author
	} else if o.messages.To != 0 && j.author != o.author {
		j.author = parley.UserID{}
	}
	j.messages, j.overdue = span(j.messages, o.messages), span(j.overdue, o.overdue)
	for l := range j.first {
		j.first[l] = earlier(j.first[l], o.first[l])
	}
}

// span returns the range that covers two, of which either may be zero.
func span(a, b parley.SeqRange) parley.SeqRange {
	return parley.SeqRange{From: earlier(a.From, b.From), To: max(a.To, b.To)}
}

// earlier returns the lower of two numbers, for which 0 means none.
func earlier[N parley.Seq | chat.Position](a, b N) N { return min(a-1, b-1) + 1 }

// New starts a planner. Add its Consumers to a hub.
func New(s *chat.Service, addresses *chat.PushAddresses, queue push.Queue, o Options) *Planner {
	o.Grace, o.Interval, o.Logger = cmp.Or(o.Grace, DefaultGrace), cmp.Or(o.Interval, DefaultInterval), cmp.Or(o.Logger, slog.Default())
	o.UnreadAfter = cmp.Or(o.UnreadAfter, DefaultUnreadAfter)
	if o.Now == nil {
		o.Now = time.Now
	}
	p := &Planner{
		service: s, addresses: addresses, recipients: chat.Recipients{Addresses: addresses}, queue: queue, opts: o,
		wake: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		backlog: backlog{all: make(map[parley.ConversationID]*pending)},
		draft:   draft{shown: make(map[slot]display), totals: make(map[parley.UserID]total)},
		shown:   shown{since: o.Now()},
		icons:   icons{all: make(map[parley.UserID]*icon), seed: maphash.MakeSeed()},
		rings:   rings{all: make(map[slot]*ring), since: o.Now()},
		jobOf:   make(map[parley.ConversationID]int),
		shards:  joinShards(s, addresses),
	}
	var ctx context.Context
	ctx, p.stop = context.WithCancel(context.Background())
	p.inbox.sweep.Store(true)
	p.recipients.Watch(p.watch)
	p.running.Go(func() { p.run(ctx) })
	if p.shards != nil {
		callNews.Handle(p.shards.peers, p.receiveNews)
		p.running.Go(func() { p.sendNews(ctx) })
	}
	return p
}

// Stats returns the current values.
func (p *Planner) Stats() Stats {
	return Stats{
		Messages: p.messages.Load(),
		Clears:   p.clears.Load(),
		Stale:    p.stale.Load(),
		Failures: p.failures.Load(),
		Waiting:  int(p.waiting.Load()),
	}
}

// lock begins a turn, with an empty draft.
func (p *Planner) lock(ctx context.Context) error {
	select {
	case p.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *Planner) unlock() {
	p.draft.discard()
	clear(p.draft.totals)
	if p.shards != nil {
		clear(p.shards.known)
		clear(p.shards.unbadged)
	}
	p.waiting.Store(int64(len(p.backlog.all)))
	for l, first := range p.backlog.unfinished() {
		p.unfinished[l].Store(uint64(first))
	}
	<-p.turn
}

// publish takes a batch of events. It plans small conversations itself, and leaves to the
// backlog those that are large or were notified a moment ago.
func (p *Planner) publish(ctx context.Context, l lane, b *events.Batch) error {
	if !p.addresses.Any() && p.shards == nil {
		return nil
	}
	if err := p.lock(ctx); err != nil {
		return err
	}
	defer p.unlock()
	p.collect(l, b.Events)
	if p.shards != nil {
		p.shards.fetch(ctx, p.concerned(ctx))
	}
	for i := range p.jobs {
		if err := p.begin(ctx, &p.jobs[i]); err != nil {
			return err
		}
	}
	p.reviewAll(ctx, p.reviews) // last, because a new message replaces the notification that a read would clear
	return p.flush(ctx)
}

// concerned returns the users whom publish may notify itself, so that each home is asked once.
func (p *Planner) concerned(ctx context.Context) (users []parley.UserID) {
	for i := range p.jobs {
		if j, before := &p.jobs[i], len(users); p.backlog.all[j.conversation] == nil && !j.conversation.IsChannel() {
			users = p.candidates(ctx, users, j)
			if len(users)-before > pageSize {
				users = users[:before]
			}
		}
	}
	return users
}

// failed delays a user's work if it needs a shard that is down, and otherwise skips it.
func (p *Planner) failed(ctx context.Context, err error, u parley.UserID, work *delay) {
	if p.shards != nil && errors.Is(err, parley.Unavailable) && p.shards.delay(u, work) {
		if len(p.shards.queue) == 1 {
			p.signal()
		}
		return
	}
	p.skip(ctx, err, work.conversation)
}

// collect makes one job for each conversation of a batch, and the reviews.
func (p *Planner) collect(l lane, batch []events.Event) {
	clear(p.jobOf)
	p.jobs, p.reviews = p.jobs[:0], p.reviews[:0]
	oldest := p.opts.Now().Add(-ageMax).UnixMicro()
	for i := range batch {
		e := &batch[i]
		j, one := job{tenant: e.Tenant, conversation: e.Conversation}, parley.SeqRange{From: e.Seq, To: e.Seq}
		j.first[l] = e.Position
		switch created, quiet := e.Type == chat.MessageCreated, e.Quiet || rules.IsSilent(&e.Change); {
		case e.Type == events.Gap:
			p.inbox.sweep.Store(true)
			p.signal()
		case e.Type == chat.ConversationRead:
			p.reviews = append(p.reviews, review{parley.Identity{Tenant: e.Tenant, User: e.Actor}, e.Conversation, causeEvent})
		case e.Type == chat.MemberRemoved || e.Type == chat.MemberRoleChanged: // in a channel, a new role moves the read watermark
			p.reviews = append(p.reviews, review{parley.Identity{Tenant: e.Tenant, User: e.User}, e.Conversation, causeEvent})
		case e.Conversation.IsChannel() != (l == laneChannels):
		case rules.IsByFollower(&e.Change): // a job would list all followers; the sender has read up to their message
			p.reviews = append(p.reviews, review{parley.Identity{Tenant: e.Tenant, User: e.Actor}, e.Conversation, causeEvent})
		case l == laneUnread:
			if !quiet && e.Time >= oldest {
				j.overdue = one
			}
		case created && quiet:
			j.recount = true
		case created && e.Time < oldest:
			j.recount = true
			p.stale.Add(1)
		case created:
			j.messages, j.author = one, e.Actor
		case e.Type == chat.ConversationUpdated && e.Seq != 0:
			j.messages, j.author, j.updated = one, e.Actor, true
		case e.Type == chat.MessageDeleted:
			j.gone = e.Seq
		case e.Type == chat.MessagesExpired:
			for _, r := range e.Expired() {
				j.gone = max(j.gone, r.To)
			}
		}
		if j.empty() {
			continue
		}
		if at, ok := p.jobOf[j.conversation]; ok {
			p.jobs[at].merge(&j)
		} else {
			p.jobOf[j.conversation], p.jobs = len(p.jobs), append(p.jobs, j)
		}
	}
}

// begin plans a job or puts it in the backlog.
func (p *Planner) begin(ctx context.Context, j *job) error {
	if w := p.backlog.all[j.conversation]; w != nil {
		w.next.merge(j)
		return nil
	}
	if j.conversation.IsChannel() {
		return p.postpone(j)
	}
	p.users = p.candidates(ctx, p.users[:0], j)
	if len(p.users) > pageSize {
		return p.postpone(j)
	}
	if p.plan(ctx, j, p.users); len(p.draft.out) >= flushSize {
		return p.flush(ctx)
	}
	return nil
}

// candidates appends the users whom a job may concern.
func (p *Planner) candidates(ctx context.Context, list []parley.UserID, j *job) []parley.UserID {
	var err error
	switch fresh := j.messages.To != 0 || j.recount; {
	case j.updated || (fresh && j.gone != 0):
		list, err = p.recipients.Members(ctx, list, j.tenant, j.conversation, 0)
	case fresh: // all who have something unread, because their badges change even if they are not notified
		list, err = p.recipients.Members(ctx, list, j.tenant, j.conversation, math.MaxInt64)
	default:
		list, err = p.recipients.Behind(ctx, list, j.tenant, j.conversation, max(j.gone, j.overdue.To), j.gone == 0)
	}
	if err == nil && j.conversation.IsChannel() {
		list, err = p.recipients.Followers(ctx, list, j.conversation)
	}
	p.skip(ctx, err, j.conversation)
	return list
}

// skip notes a failed read of the store. It is not retried, so that one damaged conversation
// cannot stop the notifications of all others. If ctx has ended, flush fails instead.
func (p *Planner) skip(ctx context.Context, err error, c parley.ConversationID) {
	if err == nil || ctx.Err() != nil || errors.Is(err, parley.NotMember) {
		return
	}
	if n := p.failures.Add(1); n&(n-1) == 0 {
		p.opts.Logger.Warn("cannot read a conversation; skipping its notification", "conversation", c, "failures", n, "err", err)
	}
}
