package notify

import (
	"cmp"
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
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
		if member && !r.silences(d, &state) {
			if waits, err := p.waitsBefore(ctx, to, r, &state, d.seq); waits || err != nil {
				return err
			}
		}
	}
	return p.addClear(ctx, to, r.conversation, through)
}

// The limits of waitsBefore: how many places it reads, and how many messages at each end of one.
const (
	placesReadMax = 8
	endReadMax    = 8
)

// waitsBefore reports whether a message before a sequence is still worth a notification. It reads the oldest and
// newest of those that wait in the timeline and in the latest threads. Old messages do not count, or an ignored
// thread would keep every later notification.
func (p *Planner) waitsBefore(ctx context.Context, to *recipient, r review, state *chat.Recipient, seq parley.Seq) (bool, error) {
	var places []parley.SeqRange
	if state.Unread > 0 {
		places = append(places, parley.SeqRange{From: state.Read + 1, To: seq - 1})
	}
	for _, t := range state.UnreadThreads() {
		if !state.Muted || t.Mentions > 0 {
			places = append(places, parley.SeqRange{From: t.First, To: min(t.Newest, seq-1)})
		}
	}
	places = slices.DeleteFunc(places, parley.SeqRange.Empty)
	slices.SortFunc(places, func(a, b parley.SeqRange) int { return cmp.Compare(b.To, a.To) })
	for _, in := range places[:min(len(places), placesReadMax)] {
		ends := []parley.SeqRange{in}
		if in.Len() > 2*endReadMax {
			ends = []parley.SeqRange{{From: in.To - endReadMax + 1, To: in.To}, {From: in.From, To: in.From + endReadMax - 1}}
		}
		for _, end := range ends {
			g := page{Planner: p, job: job{tenant: r.who.Tenant, conversation: r.conversation, messages: end}}
			if err := g.load(ctx); err != nil {
				return false, err
			}
			if m, _ := g.choose(to, state, 0); m != nil && p.opts.Now().Sub(m.at) < ageMax {
				return true, nil
			}
		}
	}
	return false, nil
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
	if !member || (c.IsChannel() && to.Read >= g.job.gone) { // candidates filters all but followers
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
