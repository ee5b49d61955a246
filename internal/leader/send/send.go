// Package send takes sends and acknowledgements through the log.
//
// The requests of one socket read become one batch, without a goroutine or an allocation. The
// applier replies once the batch is durable and applied.
package send

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/internal/routing/shed"
	"github.com/parleychat/parley/wire"
)

// Options are the parts and limits of a Path. leader.Options describes the limits.
type Options struct {
	Service *chat.Service
	Pool    *work.Pool
	Replies *work.Replier
	Runs    runs.Sockets
	Hook    *hook.Gate // may be nil

	// Claim durably keeps a draft's attachments from being deleted.
	Claim func(ctx context.Context, who parley.Identity, d *parley.Draft) error
	// Finish has the hook check a streamed reply, and stores it.
	Finish func(ctx context.Context, t *hook.Turn, who parley.Identity, c parley.ConversationID, seq parley.Seq, end chat.Ending) error
	// Other dispatches every other request without waiting. An error is the reply.
	Other func(session wire.SessionID, who parley.Identity, q *wire.Request) error
	// Divert sees those requests first, and takes the ones that another shard must serve. An error is the reply.
	Divert func(session wire.SessionID, who parley.Identity, q *wire.Request) (bool, error)

	SubmissionsMax, QueueMax, ConversationRate int

	Memory int // of the server; see memory.WaitingSends
}

// Path is the entry point of a session's requests.
type Path struct {
	opts    Options
	rate    *rateLimit // nil without a limit
	changes *requests.Rate
	held    heldSends
	marks   *waitingMarks
	waiting *memory.Budget // of the held sends, and of the requests in the hook's queue

	free     sync.Pool    // of *submission; the demand swings by thousands under load
	inFlight atomic.Int64 // submissions
	backlog  shed.Backlog

	requests, repeats, overloaded atomic.Uint64
}

// Stats are the counters of a Path.
type Stats struct {
	Requests, Repeats          uint64
	Overloaded, OverloadedRate uint64 // rejected at SubmissionsMax or for the backlog, and at ConversationRate
	Submissions                int    // in flight
	Held                       int    // sessions with queued sends
}

// NewPath returns a path.
func NewPath(opts Options) *Path {
	p := &Path{opts: opts, marks: newWaitingMarks(opts.Replies), changes: requests.NewRate(opts.ConversationRate)}
	p.held.path, p.held.queues = p, make(map[wire.SessionID]*heldQueue)
	p.waiting = memory.NewBudget(memory.WaitingSends.Of(opts.Memory))
	if opts.ConversationRate > 0 {
		p.rate = newRateLimit(opts.ConversationRate)
	}
	return p
}

// Close appends the marks that are waiting.
func (p *Path) Close() { p.marks.close() }

// Stats returns the counters.
func (p *Path) Stats() Stats {
	s := Stats{
		Requests: p.requests.Load(), Repeats: p.repeats.Load(), Overloaded: p.overloaded.Load(),
		Submissions: min(int(p.inFlight.Load()), p.opts.SubmissionsMax), Held: int(p.held.sessions.Load()),
	}
	if p.rate != nil {
		s.OverloadedRate = p.rate.rejected.Load() + p.changes.Rejected()
	}
	return s
}

// Overloaded reports whether sends were refused for the log's backlog in the last few seconds.
func (p *Path) Overloaded() bool { return p.backlog.Overload.Raised() }

// Submit takes the requests of one socket read, in order. It does not wait, and keeps none of
// their memory. Each gets one reply: at once, from the applier, or from a worker.
func (p *Path) Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
	yield.Busy()
	p.requests.Add(uint64(len(requests)))
	marks := onlyMarks(requests)
	replied := !marks && !p.marks.release()
	s := p.begin(session, who)
	var refusal *wire.ServerMessage // for sends, while the log is behind
	if s != nil && !p.backlog.Admit(s.batch.Asked, requests) {
		refusal = &wire.ServerMessage{Error: new(shed.Refusal())}
	}
	for _, q := range requests {
		if refusal != nil && q.Send != nil {
			p.overloaded.Add(1)
			p.opts.Replies.Shed(session, q.Id, refusal)
			replied = true
		} else if err := p.route(s, session, who, q); err != nil {
			p.opts.Replies.Refuse(session, q.Id, err)
			replied = true
		}
	}
	if s != nil && marks && s.batch.Len() > 0 {
		replied = !p.marks.add(s) || replied
	} else if s != nil {
		replied = !s.append() || replied
	}
	if !p.held.start(session, who) || replied {
		p.opts.Replies.Flush()
	}
}

// route dispatches one request. An error is its reply.
func (p *Path) route(s *submission, session wire.SessionID, who parley.Identity, q *wire.Request) error {
	if q.Send == nil && q.Acknowledge == nil {
		if diverted, err := p.opts.Divert(session, who, q); diverted {
			return err
		}
		return p.Dispatch(session, who, q)
	}
	switch {
	case s == nil:
		p.overloaded.Add(1)
		return parley.Overloaded
	case q.Send == nil:
		return s.addMarks(q)
	case p.opts.Hook != nil:
		return p.moderated(session, who, q).send(q.Send)
	case len(q.Send.Media) > 0 || q.Send.Thread != 0 || p.held.has(session):
		return p.held.add(session, who.User, q)
	case len(q.Send.Mentions) == 0:
		return s.addSend(q, nil)
	}
	mentions, cached, err := p.mentionsNow(who.Tenant, q.Send.Mentions)
	switch {
	case errors.Is(err, parley.UnknownUser), !cached: // the first may be a repeat, which a worker finds out
		return p.held.add(session, who.User, q)
	case err != nil:
		return err
	}
	return s.addSend(q, mentions)
}

// Dispatch starts a request other than a send or an acknowledgement on this shard, through the hook
// if that checks it. It does not wait. An error is its reply.
func (p *Path) Dispatch(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	if err := p.changes.AdmitRequest(who.User, q); err != nil {
		return err
	}
	switch {
	case q.Edit != nil && p.opts.Hook != nil: // first, or a request with a second field would avoid the hook
		return p.moderated(session, who, q).edit(q.Edit)
	case q.FinishText != nil && p.opts.Hook != nil:
		return p.moderated(session, who, q).finish(q.FinishText)
	case p.opts.Hook.ChecksAllText() && mayShowText(q):
		return p.moderated(session, who, q).other(q)
	default:
		return p.opts.Other(session, who, q)
	}
}

// mentionsNow finds the mentioned users, unless that would wait for another shard.
func (p *Path) mentionsNow(tenant parley.TenantID, subjects []string) (users []parley.UserID, cached bool, err error) {
	switch s := p.opts.Service; {
	case chat.PeersOf(s) == nil:
		users, err = p.mentions(p.opts.Pool.Context(), tenant, subjects)
		return users, true, err
	case len(subjects) > parley.MentionsMax:
		return nil, true, chat.CheckExtras(len(subjects), 0)
	default:
		users, cached = chat.DirectoryOf(s).UsersNow(tenant, subjects)
		return users, cached, nil
	}
}

// mentions finds the mentioned users. It may wait for other shards. With parley.UnknownUser it
// also returns the users, as chat.Directory.Mentioned does.
func (p *Path) mentions(ctx context.Context, tenant parley.TenantID, subjects []string) ([]parley.UserID, error) {
	if err := chat.CheckExtras(len(subjects), 0); err != nil || len(subjects) == 0 {
		return nil, err
	}
	return chat.DirectoryOf(p.opts.Service).Mentioned(ctx, tenant, subjects)
}

// firstAnswer returns the reply to a refused send: the first receipt if it is a repeat, or else the refusal.
func (p *Path) firstAnswer(ctx context.Context, who parley.Identity, d *parley.Draft, refusal error) (*wire.ServerMessage, error) {
	first, err := chat.NewScreen(p.opts.Service).FirstReceipt(ctx, who, d, refusal)
	if err != nil {
		return nil, actions.ExplainChannelSend(d.Conversation, err)
	}
	p.repeats.Add(1)
	return convert.Sent(first.Seq, first.At), nil
}

// begin returns an empty submission, or nil if too many are in flight.
func (p *Path) begin(session wire.SessionID, who parley.Identity) *submission {
	if p.inFlight.Add(1) > int64(p.opts.SubmissionsMax) {
		p.inFlight.Add(-1)
		p.backlog.Overload.Raise(timing.Now())
		return nil
	}
	s, ok := p.free.Get().(*submission)
	if !ok {
		s = newSubmission(p)
	}
	s.session, s.who, s.batch.Origin, s.batch.Asked = session, who, uint64(session), timing.Now()
	if p.rate != nil {
		s.second = time.Now().Unix()
	}
	return s
}

// sendOne claims a draft's attachments and appends it in a batch of its own. Unless it returns an
// error, the batch replies, and then closes done, which may be nil.
func (p *Path) sendOne(
	ctx context.Context, session wire.SessionID, who parley.Identity, id uint32, d *parley.Draft, done chan struct{},
) error {
	if err := p.opts.Claim(ctx, who, d); err != nil {
		return err
	}
	if !p.marks.release() {
		p.opts.Replies.Flush()
	}
	s := p.begin(session, who)
	if s == nil {
		p.overloaded.Add(1)
		return parley.Overloaded
	}
	s.draft, s.finished = *d, done
	err := s.addDraft(id)
	s.append()
	return err
}
