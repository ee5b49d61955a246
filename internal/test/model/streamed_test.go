package model

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// This file has the stored side of streamed replies, and the backend's edits. The server's own ending
// of a reply depends on time, so the model never causes it; the tests of package node do.

// isOpen reports whether a message is a streamed reply that is not finished.
func (x *message) isOpen() bool { return x.streamed && len(x.bodies) == 1 && !x.deleted && !x.expired }

// withoutPlaceholder returns the bodies that users know as versions of a message.
func (x *message) withoutPlaceholder(bodies []string) []string {
	if x.streamed && len(bodies) > 1 {
		return bodies[1:]
	}
	return bodies
}

func (c *conversation) openReplies(by string) (seqs []uint64) {
	for i, x := range c.messages {
		if x.from == by && x.isOpen() {
			seqs = append(seqs, uint64(i+1))
		}
	}
	return seqs
}

// finish is asked by a member who may send.
func (w *world) finish(by string, q *wire.FinishText) reasons {
	c, m := w.place(by, q.Conversation)
	x := c.messages[q.Seq-1]
	switch known := x.bodiesFor(m, q.Seq); {
	case len(q.Text) > w.limits.BodyMax:
		return reasons{parley.TooLarge}
	case x.isOpen() && x.from != by:
		return reasons{parley.NotAllowed}
	case x.isOpen():
		x.bodies, x.failed = append(x.bodies, q.Text), q.Failed || q.Text == ""
		x.changes++
	case !x.streamed || x.from != by || x.deleted || x.expired || !m.maySee(q.Seq) || known[len(known)-1] != q.Text:
		return reasons{parley.TooLate}
	}
	return nil
}

// editAny edits a message, whoever wrote it.
func (w *world) editAny(q *wire.Edit) reasons {
	c := w.find(q.Conversation)
	if q.Seq == 0 || q.Seq > c.last() || !c.messages[q.Seq-1].counts() {
		return reasons{parley.BadRequest}
	}
	var no reasons
	x := c.messages[q.Seq-1]
	no.when(len(q.Text) > w.limits.BodyMax, parley.TooLarge)
	no.when(x.deleted || x.expired, parley.TooLate)
	if len(no) == 0 && q.Text == "" && q.Card != nil && *q.Card == x.card {
		return nil
	}
	no.when(x.isOpen(), parley.NotAllowed)
	return w.revise(backend, x, q, no)
}

// aReply starts a streamed reply or finishes one, which is not always open or the user's own.
func (p *play) aReply(d *device) *wire.Request {
	for _, c := range p.world.conversations {
		_, m := p.world.place(d.user, c.id)
		if m == nil || len(p.world.obstacles(d.user, c, m)) > 0 || !slices.ContainsFunc(c.messages, func(x *message) bool { return x.streamed }) {
			continue
		}
		if open := c.openReplies(d.user); len(open) > 0 && !p.oneIn(3) {
			seq := open[p.rng.IntN(len(open))]
			return &wire.Request{FinishText: &wire.FinishText{Conversation: c.id, Seq: seq, Text: p.words(d), Failed: p.oneIn(3)}}
		}
		if p.oneIn(20) {
			return &wire.Request{FinishText: &wire.FinishText{Conversation: c.id, Seq: 1 + p.rng.Uint64N(c.last()), Text: p.words(d)}}
		}
	}
	q := p.aSend(d)
	q.Send.Kind, q.Send.Text, q.Send.Data, q.Send.Card, q.Send.Streaming = wire.Kind_KIND_TEXT, "", nil, "", true
	return q
}
