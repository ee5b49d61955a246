package extract

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Details complete a message that the backend has read.
type Details struct {
	Gone      bool // it is deleted, or would have expired without a hold
	Encrypted bool // its current body is

	Timer   uint32    // the conversation's when it was sent, in seconds
	Expires time.Time // by that or by the server's retention

	Reactions []Reaction // oldest first; none in a channel
	Votes     []Vote     // none if they are anonymous
	Totals    parley.Annotation
	Pinned    bool

	// A user who blocks the peer does not see what the peer has changed since. Such reactions, votes and pins are left
	// out above. For an edit, that would need the earlier version.
	Unseen     bool
	HiddenFrom []parley.UserID
}

// Reaction is one user's emoji.
type Reaction struct {
	User  parley.UserID
	Emoji string
}

// Vote has the options that one user has chosen.
type Vote struct {
	User    parley.UserID
	Options []int
}

// Details must be called in the order of the messages, to read each row of amendments once.
func (c *Conversation) Details(ctx context.Context, m *parley.Message) (d Details, err error) {
	for _, term := range c.timers.Terms {
		if m.Seq >= term.From && (term.To == 0 || m.Seq <= term.To) {
			d.Timer = term.Seconds
		}
	}
	if life := rules.ShorterLife(d.Timer, c.retention); life != 0 {
		d.Expires = rules.TimeOf(rules.ExpiresAt(m.At.UnixMicro(), life))
	}
	d.Gone = m.Deleted || (!d.Expires.IsZero() && !d.Expires.After(c.now))
	d.Encrypted = c.Row.Encrypted() && m.Seq >= c.Row.EncryptedSince()
	if d.Gone || d.Encrypted || m.Version == 0 {
		return d, nil
	}
	all, err := c.amendment(ctx, m.Seq)
	if all == nil {
		return d, err
	}
	d.Gone = all.Flags&rules.FlagDeleted != 0
	d.Encrypted = all.Edit != 0 && all.EditsIn(c.id, m.Seq) != rules.AmendmentsOf(c.id, m.Seq)
	seen := all
	for i := 0; c.Row.Kind() == parley.Direct && i < c.Row.Members(); i++ {
		if who := c.Row.Place(i); who.Flag(rules.FlagBlocks) && who.BelongsAt(m.Seq) {
			seen = seenByBlocker(seen, who, m.From)
			if seenByBlocker(all, who, m.From).Edit != all.Edit {
				d.HiddenFrom = append(d.HiddenFrom, who.User())
			}
		}
	}
	d.fill(all, seen)
	return d, nil
}

func (c *Conversation) amendment(ctx context.Context, seq parley.Seq) (*rules.AmendedMessage, error) {
	if id := rules.AmendmentsOf(c.id, seq); id != c.blockID {
		block, err := companion(ctx, c, id, rules.DecodeAmendments)
		if err != nil {
			return nil, err
		}
		c.blockID, c.block = id, block
	}
	if i, ok := c.block.Find(seq); ok {
		return &c.block[i], nil
	}
	return nil, nil
}

func seenByBlocker(a *rules.AmendedMessage, blocker rules.Member, author parley.UserID) *rules.AmendedMessage {
	until := blocker.Left()
	if cutoff := blocker.Cutoff(); cutoff != 0 {
		until = min(until, cutoff)
	}
	if seen := a.Until(until, blocker.User(), author, true); seen != nil {
		return seen
	}
	return &rules.AmendedMessage{}
}

func annotation(a *rules.AmendedMessage, t parley.AnnotationType) parley.Annotation {
	for _, x := range a.Amended(parley.UserID{}).Annotations {
		if x.Type == t {
			return x
		}
	}
	return parley.Annotation{}
}

// fill takes the part of an amendment that all who read the message can see.
func (d *Details) fill(all, seen *rules.AmendedMessage) {
	for _, r := range seen.Reactions {
		if r.Entry == 0 { // otherwise it is encrypted
			d.Reactions = append(d.Reactions, Reaction{r.User, r.Emoji()})
		}
	}
	d.Pinned = annotation(seen, parley.AnnotationPin).Type != 0
	d.Totals = annotation(seen, parley.AnnotationVote)
	if d.Totals.Count != annotation(all, parley.AnnotationVote).Count { // the rest could be one user's anonymous vote
		d.Totals, d.Unseen = parley.Annotation{}, true
	}
	d.Unseen = d.Unseen || d.Pinned != (annotation(all, parley.AnnotationPin).Type != 0)
	for option := range d.Totals.Tallies {
		users, _ := seen.Choosers(parley.AnnotationVote, option)
		for _, u := range users {
			i := slices.IndexFunc(d.Votes, func(v Vote) bool { return v.User == u })
			if i < 0 {
				i, d.Votes = len(d.Votes), append(d.Votes, Vote{User: u})
			}
			d.Votes[i].Options = append(d.Votes[i].Options, option)
		}
	}
}
