package notify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events/push"
)

const (
	ringsMax   = 100_000 // further users get only the ordinary notification
	ringsPause = 500 * time.Millisecond
)

// rings are the slots in which a push has started the ringing. They are polled, because
// several causes of its end have no event: an answer, a block, a mute and the time.
type rings struct {
	all   map[slot]*ring
	due   time.Time // of the next poll
	since time.Time // when the planner started
}

type ring struct {
	who           parley.Identity
	conversation  parley.ConversationID
	content       push.Content
	caller, group string
	until         time.Time

	// held is the notification of a later message, which would have replaced the ringing one. Its Seq is 0 if there is none.
	held    push.Content
	expires time.Time // of held
	ending  bool      // its last notification is being drafted
}

// holds reports whether a notification must not reach the devices that ring. It accepts a nil receiver.
func (r *ring) holds(c *push.Content, expires time.Time) bool {
	switch {
	case r == nil || r.ending || c.Call != "":
		return false
	case c.Type == push.TypeMessage && c.Seq > r.content.Seq:
		r.held, r.expires = *c, expires
	case c.Type == push.TypeClear && c.Seq >= r.held.Seq:
		r.held = push.Content{}
	}
	return true
}

// stepRings stops the ringing where that is due, and returns how long there is nothing more to do.
func (p *Planner) stepRings(ctx context.Context) (time.Duration, error) {
	if err := p.lock(ctx); err != nil {
		return 0, err
	}
	defer p.unlock()
	began := p.opts.Now()
	if len(p.rings.all) == 0 {
		return time.Hour, nil
	}
	if wait := p.rings.due.Sub(began); wait > 0 && wait <= callTimeout { // a longer wait means that the clock was set back
		return wait, nil
	}
	over, users := p.ringsOver(ctx)
	p.shards.fetch(ctx, users)
	var ended []slot
	for r, cause := range over {
		if err := p.endRing(ctx, r, cause); err == nil || began.Sub(r.until) > actions.RingTime { // a home that is down is asked again
			p.skip(ctx, err, r.conversation)
			ended = append(ended, slot{r.who.User, r.conversation})
		}
	}
	if err := p.flush(ctx); err != nil {
		return 0, err
	}
	for _, at := range ended {
		delete(p.rings.all, at)
	}
	p.rings.due = p.opts.Now().Add(ringsPause)
	return ringsPause, nil
}

// ringsOver returns the rings that must end, with the cause of each. Those that it has no time for wait for the next poll.
func (p *Planner) ringsOver(ctx context.Context) (over map[*ring]string, users []parley.UserID) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	over = make(map[*ring]string)
	for _, r := range p.rings.all {
		if ctx.Err() != nil || len(over) == flushSize {
			break
		}
		if cause := p.causeOfEnd(ctx, r); cause != "" {
			over[r], users = cause, append(users, r.who.User)
		}
	}
	return over, users
}

// causeOfEnd returns a value for push.Content.RingEnd, or "" if the devices ring on.
func (p *Planner) causeOfEnd(ctx context.Context, r *ring) string {
	m, err := p.service.CallMessage(ctx, r.who, r.conversation, parley.Seq(r.content.Seq))
	call, now, rung := rules.CallStateOf(&m.Amended), p.opts.Now(), false
	if err == nil {
		rung, err = actions.IsRung(ctx, p.service, r.who, &m, now)
	}
	switch {
	case err != nil && !isGone(err) && now.Before(r.until):
		return ""
	case call.Joined:
		return push.RingAnswered
	case call.Declined:
		return push.RingDeclined
	case !rung:
		return push.RingEnded
	case call.Moved && now.Before(r.until) && now.Sub(time.UnixMicro(call.Ended)) < actions.RingGap:
		return "" // the successor's ring takes its place
	case !call.Open() || !now.Before(r.until):
		return push.RingMissed
	}
	return ""
}

// endRing drafts the one notification that takes the place of the ringing one.
func (p *Planner) endRing(ctx context.Context, r *ring, cause string) error {
	to, err := p.recipient(ctx, r.who.User)
	if err != nil {
		return err
	}
	state, member, err := p.recipients.Find(ctx, r.who, r.conversation)
	if err != nil {
		return err
	}
	r.ending = true
	defer func() { r.ending = false }()
	ringing := to.without(cannotRing)
	if member && p.heldIsDue(ctx, r, &to, &state) {
		return p.add(ctx, ringing, r.conversation, r.held, r.expires)
	}
	at, seq, note := slot{r.who.User, r.conversation}, parley.Seq(r.content.Seq), r.note(cause, &state)
	expires, shown := p.opts.Now().Add(min(cmp.Or(state.Lifetime, ageMax), ageMax)), p.showing(at)
	if cause == push.RingMissed && member && state.Read < seq {
		if shown.seq < seq { // it also stands for the ordinary notification
			ringing, p.draft.shown[at] = &to, display{seq: seq, visible: true, known: true}
		}
		return p.add(ctx, ringing, r.conversation, note, expires)
	}
	browsers := ringing.without(func(t chat.PushTarget) bool { return t.Provider != parley.WebPush })
	if err := p.add(ctx, browsers, r.conversation, note, expires); err != nil { // they punish a push that shows nothing
		return err
	}
	phones := ringing.without(func(t chat.PushTarget) bool { return t.Provider == parley.WebPush })
	return p.add(ctx, phones, r.conversation, push.Content{Type: push.TypeClear, Seq: note.Seq, RingEnd: cause}, expires)
}

// heldIsDue reports whether a notification was held back, and the user is still to be notified of its message.
func (p *Planner) heldIsDue(ctx context.Context, r *ring, to *recipient, state *chat.Recipient) bool {
	seq := parley.Seq(r.held.Seq)
	if seq == 0 || (state.Muted && !r.held.Mention) {
		return false
	}
	read, err := p.service.InspectMessages(ctx, r.who.Tenant, r.conversation, parley.SeqRange{From: seq, To: seq}, 1, false)
	return err == nil && len(read.Items) > 0 && exists(&read.Items[0]) && !to.info.HasBlocked(read.Items[0].Message.From)
}

// note returns a notification that says what has become of a call.
func (r *ring) note(cause string, state *chat.Recipient) push.Content {
	c, line := r.content, "Call "+cause
	if cause == push.RingMissed {
		line = "Missed " + c.Call + " call"
	}
	c.Call, c.RingMs, c.RingEnd = "", 0, cause
	c.Unread, c.Total = state.Unread, state.Unread+rules.UnreadReplies(state.UnreadThreads())
	c.Title, c.Body = titleAndBody(r.conversation, r.group, r.caller, line)
	return c
}

func (r *recipient) without(excluded func(chat.PushTarget) bool) *recipient {
	rest := *r
	rest.Devices = slices.DeleteFunc(slices.Clone(r.Devices), excluded)
	return &rest
}

// finishRings reports whether no device rings.
func (p *Planner) finishRings(ctx context.Context) bool {
	if p.lock(ctx) != nil {
		return false
	}
	defer p.unlock()
	return len(p.rings.all) == 0
}
