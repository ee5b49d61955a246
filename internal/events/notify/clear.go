package notify

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
)

// cause is what may have made a user's notification obsolete, apart from the deletion of a message.
type cause uint8

const (
	causeEvent    cause = 1 << iota // they have read, left or got another role
	causeSettings                   // what chat.Recipients.Watch reports, such as a mute, a block or a thread that was read
)

// review is a slot that is to be compared with its conversation.
type review struct {
	who          parley.Identity
	conversation parley.ConversationID
	cause        cause
}

// reviewAll drafts clears for the notifications that are obsolete, and has the badges checked.
func (p *Planner) reviewAll(ctx context.Context, reviews []review) {
	fail := func(r review, err error) {
		p.failed(ctx, err, r.who.User, &delay{job: job{tenant: r.who.Tenant, conversation: r.conversation}, cause: r.cause})
	}
	var obsolete []review
	var users []parley.UserID
	var through []parley.Seq
	for _, r := range reviews {
		if p.isHome(r.who.User) && len(p.addresses.Of(r.who.User)) == 0 {
			continue
		}
		p.badgeChanged(r.who.User)
		if seq, err := p.obsolete(ctx, r); err != nil {
			fail(r, err)
		} else if seq != 0 {
			obsolete, users, through = append(obsolete, r), append(users, r.who.User), append(through, seq)
		}
	}
	p.shards.fetch(ctx, users)
	for i, r := range obsolete {
		if isEmpty(p.showing(slot{r.who.User, r.conversation})) { // the user has several reviews
			continue
		}
		to, err := p.recipient(ctx, r.who.User)
		if err == nil {
			err = p.clearUnlessWaiting(ctx, &to, r, through[i])
		}
		if err != nil {
			fail(r, err)
		}
	}
}

// clearUnlessWaiting drafts a clear up to a sequence. A notification also stands for the earlier ones that it has
// replaced, so it stays while one of their messages waits in the timeline or in another thread.
func (p *Planner) clearUnlessWaiting(ctx context.Context, to *recipient, r review, through parley.Seq) error {
	if d := p.showing(slot{r.who.User, r.conversation}); d.visible {
		state, member, err := p.recipients.Find(ctx, r.who, r.conversation)
		if err != nil {
			return err
		}
		earlier := parley.SeqRange{From: waitingFor(&state).First(), To: d.seq - 1}
		if member && (state.Unread > 0 || state.Threads > 0) && !r.silences(d, &state) {
			g := page{Planner: p, job: job{tenant: r.who.Tenant, conversation: r.conversation, messages: earlier}}
			err := g.load(ctx)
			if m, _ := g.choose(to, &state, 0); err != nil || m != nil {
				return err
			}
		}
	}
	return p.addClear(ctx, to, r.conversation, through)
}

// silences reports whether a new mute clears a notification. A read does not: a mention notifies in spite of a mute.
func (r review) silences(d display, to *chat.Recipient) bool {
	return to.Muted && !d.muted && r.cause&causeSettings != 0
}

func isEmpty(d display) bool { return d.known && !d.visible }

// forgotten reports whether a slot may show a notification that the planner does not remember.
func (p *Planner) forgotten(d display, to *chat.Recipient) bool {
	return !d.known && !to.Created.After(p.shown.since)
}

// obsolete returns the sequence up to which a slot may have to be cleared, or 0.
func (p *Planner) obsolete(ctx context.Context, r review) (parley.Seq, error) {
	d := p.showing(slot{r.who.User, r.conversation})
	if isEmpty(d) {
		return 0, nil
	}
	to, member, err := p.recipients.Find(ctx, r.who, r.conversation)
	silenced := !member || r.silences(d, &to)
	switch {
	case err != nil:
		return 0, err
	case d.visible && (silenced || !waitingFor(&to).Has(d.thread, d.seq)):
		return max(d.seq, to.Read), nil
	case p.forgotten(d, &to) && (silenced || (to.Unread == 0 && to.Threads == 0)):
		return to.Last, nil
	}
	return 0, nil
}

// recheck follows deletions and expiry. It clears the user's notification if its message is gone.
func (g *page) recheck(ctx context.Context, who parley.Identity) error {
	c := g.job.conversation
	r, err := g.recipient(ctx, who.User)
	if err != nil || len(r.Devices) == 0 {
		return err
	}
	to, member, err := g.recipients.Find(ctx, who, c)
	d := g.showing(slot{who.User, c})
	if !member {
		return err
	}
	g.badgeChanged(who.User) // also below the read watermark, where thread-only replies can wait
	if g.forgotten(d, &to) && to.Read < g.job.gone && ((to.Unread == 0 && to.Threads == 0) || g.job.gone >= to.Last) {
		return g.addClear(ctx, &r, c, g.job.gone)
	}
	if !d.visible {
		return nil
	}
	gone, known := g.gone[d.seq]
	if !known {
		read, err := g.service.InspectMessages(ctx, g.job.tenant, c, parley.SeqRange{From: d.seq, To: d.seq}, 1, false)
		if err != nil {
			return err
		}
		gone = len(read.Items) == 0 || !exists(&read.Items[0])
		if g.gone == nil {
			g.gone = make(map[parley.Seq]bool)
		}
		g.gone[d.seq] = gone
	}
	switch {
	case gone:
		return g.addClear(ctx, &r, c, d.seq)
	case !waitingFor(&to).Has(d.thread, d.seq): // it has stayed for an earlier message
		return g.clearUnlessWaiting(ctx, &r, review{who, c, causeEvent}, max(d.seq, to.Read))
	}
	return nil
}
