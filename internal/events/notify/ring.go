package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
)

// CallConsumer describes the consumer that rings devices. It waits for no grace period, and ignores
// what was delivered. The call's message is notified as usual to the devices that cannot ring.
func (p *Planner) CallConsumer() events.Consumer {
	return events.Consumer{
		Name: "notifications-calls", Sink: ringSink{p}, Filter: events.FilterOf(chat.CallStarted), Raw: true, BackoffMax: time.Second,
		Redo: actions.RingTime + redoMargin, Finish: p.finishRings, // the next leader must end the rings of this one
	}
}

type ringSink struct{ *Planner }

// Publish implements events.Sink.
func (p ringSink) Publish(ctx context.Context, b *events.Batch) error {
	if _, err := p.stepRings(ctx); err != nil {
		return err
	}
	if err := p.lock(ctx); err != nil {
		return err
	}
	defer p.signal()
	defer p.unlock()
	for i := range b.Events {
		e := &b.Events[i].Change
		if e.Type != chat.CallStarted || p.opts.Now().Sub(time.UnixMicro(e.Time)) > 2*actions.RingTime {
			continue
		}
		users, err := p.recipients.Members(ctx, nil, e.Tenant, e.Conversation, 0)
		p.skip(ctx, err, e.Conversation)
		p.shards.fetch(ctx, users)
		for _, u := range users {
			err := p.ring(ctx, parley.Identity{Tenant: e.Tenant, User: u}, e)
			if !isGone(err) {
				p.skip(ctx, err, e.Conversation)
			}
		}
	}
	return p.flush(ctx)
}

// isGone reports whether an error says that a call's message is deleted, or is not for the user.
func isGone(err error) bool {
	return errors.Is(err, parley.TooLate) || errors.Is(err, parley.BadRequest) || errors.Is(err, parley.NotMember)
}

func continuesCall(m *parley.Message) bool { return rules.CallStateOf(&m.Amended).Follows != 0 }

// answersOf returns the first users who have joined or declined a call.
func answersOf(m *parley.Message) []parley.UserID {
	for _, a := range m.Annotations {
		if a.Type == parley.AnnotationCallAnswer {
			return slices.Concat(a.Tallies[rules.AnswerJoined].Users, a.Tallies[rules.AnswerDeclined].Users)
		}
	}
	return nil
}

// cannotRing reports whether the system shows a device's notifications without running the app.
func cannotRing(t chat.PushTarget) bool {
	isFCM := t.Provider == parley.FCM || t.Provider == parley.FCMInstallation
	return t.Provider != parley.WebPush && (!isFCM || !t.DataOnly)
}

// ring drafts the notifications of a call for one member.
func (p ringSink) ring(ctx context.Context, who parley.Identity, e *chat.Change) error {
	to, err := p.recipient(ctx, who.User)
	to.Devices = slices.DeleteFunc(to.Devices, cannotRing)
	if err != nil || len(to.Devices) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout) // the caller's home may be down
	defer cancel()
	m, err := p.service.CallMessage(ctx, who, e.Conversation, e.Seq)
	if err != nil {
		return err
	}
	now := p.opts.Now()
	left, err := actions.RingLeft(ctx, p.service, who, &m, now)
	rung := left > 0
	if !rung && err == nil && e.Time < p.rings.since.UnixMicro() { // an earlier leader may have started the ringing
		rung, err = actions.IsRung(ctx, p.service, who, &m, now)
	}
	if !rung || len(p.rings.all) >= ringsMax {
		return err
	}
	state, ok, err := p.recipients.Find(ctx, who, e.Conversation)
	if !ok {
		return err
	}
	callers, err := chat.DirectoryOf(p.service).Get(ctx, m.From)
	if err != nil {
		return err
	}
	name, kind, line := cmp.Or(callers[0].Profile.Name, callers[0].Subject), "voice", "Voice call"
	if rules.CallStateOf(&m.Amended).Video {
		kind, line = "video", "Video call"
	}
	content := push.Content{
		Type: push.TypeMessage, Seq: uint64(e.Seq), From: callers[0].Subject, FromName: shorten(name, authorMax),
		Unread: state.Unread, Total: state.Unread + rules.UnreadReplies(state.UnreadThreads()), Call: kind, RingMs: left.Milliseconds(),
	}
	content.Title, content.Body = titleAndBody(e.Conversation, state.Title, name, line)
	at := slot{who.User, e.Conversation}
	next := &ring{who: who, conversation: e.Conversation, content: content, caller: name, group: state.Title, until: now.Add(left)}
	if earlier := p.rings.all[at]; earlier != nil && earlier.held.Seq > content.Seq { // apps ignore a push below the ringing one
		next.held, next.expires = earlier.held, earlier.expires
	}
	p.rings.all[at] = next
	if left == 0 {
		return nil
	}
	return p.add(ctx, &to, e.Conversation, content, now.Add(left))
}
