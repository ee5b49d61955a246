package model

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// This file has pins and polls, by docs/reference/protocol-annotations.md. Totals are counted whenever they are shown.

const (
	typePin    = wire.AnnotationType_ANNOTATION_PIN
	typeVote   = wire.AnnotationType_ANNOTATION_VOTE
	typeClosed = wire.AnnotationType_ANNOTATION_CLOSED
	typeThread = wire.AnnotationType_ANNOTATION_THREAD
)

// annotations are the state on a message.
type annotations struct {
	votes                 map[string]uint16 // bit n is option n
	pinned, voted, closed int               // conversation.annotated after the last pin, vote and close; 0 before
}

type pollCard struct {
	Type      string    `json:"type"`
	Question  string    `json:"question"`
	Options   []string  `json:"options"`
	Choices   int       `json:"choices,omitempty"`
	Anonymous bool      `json:"anonymous,omitempty"`
	Closes    time.Time `json:"closes,omitzero"`
}

// pollOf returns nil for any other card.
func pollOf(card string) *pollCard {
	poll := &pollCard{}
	if json.Unmarshal([]byte(card), poll) != nil || poll.Type != "poll" {
		return nil
	}
	return poll
}

func maskOf(value []byte) uint16 {
	return binary.LittleEndian.Uint16(slices.Concat(value, []byte{0, 0}))
}

func valueOf(mask uint16) []byte {
	if mask == 0 {
		return nil
	}
	return binary.LittleEndian.AppendUint16(nil, mask)
}

func (x *message) isGone() bool { return x.deleted || x.expired }

func (w *world) annotate(by string, q *wire.Annotate) (no reasons) {
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(w.absent(by, q.Conversation), parley.BadRequest)
	}
	if q.Seq == 0 || q.Seq > c.last() {
		return reasons{parley.BadRequest}
	}
	x := c.messages[q.Seq-1]
	poll := pollOf(x.card)
	no.when(!x.counts() || (by != backend && !m.maySee(q.Seq)) || (q.Type != typePin && poll == nil), parley.BadRequest)
	no.when(x.isGone(), parley.TooLate)
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(w.refused(by, c), parley.Blocked)
	switch {
	case q.Type == typePin:
		return w.pin(by, c, q, append(no, c.against(by, "pin")...))
	case poll == nil:
		return no
	case q.Type == typeClosed:
		return c.closePoll(by, x, no)
	}
	mask := maskOf(q.Value)
	no.when(mask>>len(poll.Options) != 0 || bits.OnesCount16(mask) > cmp.Or(poll.Choices, 1), parley.BadRequest)
	over := x.closed > 0 || (!poll.Closes.IsZero() && poll.Closes.Before(w.now()))
	no.when(over && x.votes[by] != mask, parley.TooLate)
	no = append(no, c.against(by, "react")...)
	if len(no) == 0 {
		c.vote(by, x, mask)
	}
	return no
}

func (w *world) pin(by string, c *conversation, q *wire.Annotate, no reasons) reasons {
	on, e := len(q.Value) > 0, &wire.Event{Type: wire.EventType_EVENT_UNPINNED, Seq: q.Seq}
	if len(no) > 0 || on == slices.Contains(c.pins, q.Seq) {
		return no
	}
	c.pins = without(c.pins, q.Seq)
	if on {
		c.annotated++
		c.messages[q.Seq-1].pinned = c.annotated
		c.pins, e.Type = slices.Insert(c.pins, 0, q.Seq), wire.EventType_EVENT_PINNED
	}
	w.tell(c, by, e)
	return nil
}

func without(list []uint64, seq uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(list), func(s uint64) bool { return s == seq })
}

func (c *conversation) vote(by string, x *message, mask uint16) {
	if x.votes[by] != mask {
		c.annotated++
		x.votes, x.voted = put(x.votes, by, mask), c.annotated
	}
}

func (c *conversation) closePoll(by string, x *message, no reasons) reasons {
	if by != backend {
		no.when(c.frozen, parley.Frozen)
		no.when(c.silences[by] != 0, parley.Silenced)
		no.when(by != x.from && !c.allows(c.members[by], "delete_any"), parley.NotAllowed)
	}
	if len(no) == 0 && x.closed == 0 {
		c.annotated++
		x.closed = c.annotated
	}
	return no
}

// isCurrent reports whether a user neither has left nor blocks the peer.
func (m *member) isCurrent() bool { return m.mine[len(m.mine)-1].to == open }

// pinsFor returns the pinned messages within a user's membership.
func (c *conversation) pinsFor(by string) []uint64 {
	m := c.members[by]
	return slices.DeleteFunc(slices.Clone(c.pins), func(seq uint64) bool {
		return !m.isCurrent() || !m.maySee(seq) || c.messages[seq-1].isGone()
	})
}

// annotationsFor returns what a reader sees on a message.
func (c *conversation) annotationsFor(by string, seq uint64) (all []*wire.Annotation) {
	x, m := c.messages[seq-1], c.members[by]
	sees := func(change int) bool { return change > 0 && !x.deleted && (m.isCurrent() || change <= m.annotated) }
	if slices.Contains(c.pins, seq) && sees(x.pinned) {
		all = append(all, &wire.Annotation{Type: typePin, Value: []byte{1}})
	}
	votes := x.votes
	if !sees(x.voted) {
		votes = nil
		if c.has(by) && !x.deleted { // a blocker
			votes = put(votes, by, x.votes[by])
		}
	}
	if len(votes) > 0 {
		all = append(all, c.totals(pollOf(x.card), votes, by))
	}
	if sees(x.closed) {
		all = append(all, &wire.Annotation{Type: typeClosed, Value: []byte{1}})
	}
	if s := c.summary(by, seq); s.Replies > 0 || (s.Following && m.isCurrent()) {
		all = append(all, &wire.Annotation{Type: typeThread, Value: []byte{1}, Thread: s})
	}
	return all
}

func (c *conversation) totals(poll *pollCard, votes map[string]uint16, by string) *wire.Annotation {
	a := &wire.Annotation{Type: typeVote, Count: uint32(len(votes)), Mine: valueOf(votes[by])}
	for option := range poll.Options {
		voters := slices.DeleteFunc(slices.Sorted(maps.Keys(votes)), func(u string) bool { return votes[u]>>option&1 == 0 })
		tally := &wire.Tally{Count: uint32(len(voters))}
		if !poll.Anonymous && !c.isChannel() {
			tally.Users = voters
		}
		a.Tallies = append(a.Tallies, tally)
	}
	return a
}

func annotationOf(all []*wire.Annotation, kind wire.AnnotationType) *wire.Annotation {
	for _, a := range all {
		if a.Type == kind {
			return a
		}
	}
	return nil
}

// takeAnnotations replaces those of a held message. Only the voter's own push says what they chose.
func takeAnnotations(m *wire.Message, a *wire.Amendment) {
	if vote := annotationOf(a.Annotations, typeVote); vote != nil && a.Conversation != nil && a.Own != typeVote {
		vote.Mine = annotationOf(m.Annotations, typeVote).GetMine()
	}
	m.Annotations = a.Annotations
}

// checkAnonymous fails if a push about an anonymous poll names a voter, or has a choice that is not the user's.
func (h *held) checkAnonymous(a *wire.Amendment) error {
	if a.Seq == 0 || a.Seq > uint64(len(h.items)) {
		return nil
	}
	poll, vote := pollOf(h.items[a.Seq-1].GetMessage().GetCard()), annotationOf(a.Annotations, typeVote)
	if poll == nil || !poll.Anonymous || vote == nil {
		return nil
	}
	if (a.Own != typeVote && len(vote.Mine) > 0) || slices.ContainsFunc(vote.Tallies, func(t *wire.Tally) bool { return len(t.Users) > 0 }) {
		return fmt.Errorf("a push reveals an anonymous vote: %s", text(a))
	}
	return nil
}

// dropPin removes the pin of a message that is gone. Only a channel's followers get no state for that.
func (h *held) dropPin(seq uint64) {
	if h.state.Kind == wire.ConversationKind_CONVERSATION_CHANNEL {
		h.state.Pins = without(h.state.Pins, seq)
	}
}

// lastingAnnotations leaves out what is not pushed: summaries, the votes of a channel, and all for a blocker.
func lastingAnnotations(s *wire.State, m *wire.Message) {
	m.Annotations = slices.DeleteFunc(m.Annotations, func(a *wire.Annotation) bool {
		return s.Blocked || a.Type == typeThread || (a.Type == typeVote && s.Kind == wire.ConversationKind_CONVERSATION_CHANNEL)
	})
}

func (p *play) aPoll(d *device) *wire.Request {
	q := p.sending(d, p.somewhere(d))
	poll := pollCard{Type: "poll", Question: p.signature(d.user), Choices: p.rng.IntN(3), Anonymous: p.oneIn(3)}
	for option := range []int{2, 3, 3, 3, 3, 12, 13}[p.rng.IntN(7)] {
		poll.Options = append(poll.Options, fmt.Sprint(option))
	}
	if p.oneIn(3) {
		poll.Closes = p.world.now().Add(time.Hour).UTC().Truncate(time.Second)
	}
	card, err := json.Marshal(poll)
	if err != nil {
		panic(err)
	}
	q.Send.Card = string(card)
	return q
}

// aSeqWith mostly returns a message with a property, if there is one.
func (p *play) aSeqWith(c *conversation, has func(*message) bool) uint64 {
	for _, i := range p.rng.Perm(len(c.messages)) {
		if has(c.messages[i]) && !p.oneIn(10) {
			return uint64(i + 1)
		}
	}
	return p.aSeq(c)
}

func (p *play) aVote(d *device) *wire.Request {
	c := p.somewhere(d)
	seq := p.aSeqWith(c, func(x *message) bool { return pollOf(x.card) != nil })
	mask := []uint16{0, 1, 1, 2, 2, 3, 4, 1 << 11}[p.rng.IntN(8)]
	return &wire.Request{Annotate: &wire.Annotate{Conversation: c.id, Seq: seq, Type: typeVote, Value: valueOf(mask)}}
}

func (p *play) aClose(d *device) *wire.Request {
	q := p.aVote(d)
	q.Annotate.Type, q.Annotate.Value = typeClosed, []byte{1}
	return q
}

func (p *play) aPin(d *device) *wire.Request {
	c := p.somewhere(d)
	q := &wire.Annotate{Conversation: c.id, Seq: p.aSeqWith(c, (*message).counts), Type: typePin, Value: []byte{1}}
	if len(c.pins) > 0 && p.oneIn(4) {
		q.Seq, q.Value = c.pins[p.rng.IntN(len(c.pins))], nil
	}
	return &wire.Request{Annotate: q}
}
