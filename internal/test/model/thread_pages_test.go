package model

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley/wire"
)

// This file compares the pages of threads, pins and voters with the model.

func (p *play) sameAnswer(d *device, what string, c *conversation, got, want *wire.ServerMessage) error {
	if diff := difference(p.plainFor(d.user, got), p.plainFor(d.user, want)); diff != "" {
		return fmt.Errorf("%s reads %s of %s:\n%s", d.user, what, c.name, diff)
	}
	return nil
}

// sameMessages compares a list with the messages that a user can read of some.
func (p *play) sameMessages(d *device, what string, c *conversation, got []*wire.Message, seqs []uint64) error {
	page, want := &wire.Page{Conversation: c.id}, &wire.Page{Conversation: c.id}
	for _, m := range got {
		if m != nil {
			page.Items = append(page.Items, &wire.Item{Message: m})
		}
	}
	for _, seq := range seqs {
		if item := p.world.items(c, d.user, seq, seq)[0]; item.Message != nil {
			want.Items = append(want.Items, item)
		}
	}
	return p.sameAnswer(d, what, c, &wire.ServerMessage{Page: page}, &wire.ServerMessage{Page: want})
}

// readsAnnotated reads all threads, pins and voters of the conversations that a user belongs to, or did.
func (p *play) readsAnnotated(d *device) error {
	for _, c := range p.world.conversations {
		if _, m := p.world.reader(d.user, c.id); m == nil || c.dormant {
			continue
		}
		for _, reads := range []func(*device, *conversation) error{p.readsThreads, p.readsPins, p.readsVoters} {
			if err := reads(d, c); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *play) readsThreads(d *device, c *conversation) error {
	var roots []uint64
	for i, x := range slices.Backward(c.messages) {
		if x.follows == nil {
			continue
		}
		root := uint64(i + 1)
		if err := p.readsThread(d, c, root); err != nil {
			return err
		}
		if c.summary(d.user, root).Replies > 0 {
			roots = append(roots, root)
		}
	}
	var got []*wire.Message
	for q := (&wire.GetThreads{Conversation: c.id, Limit: 2}); ; {
		m, err := d.askOne(&wire.Request{Threads: q})
		if err != nil {
			return err
		}
		got, q.Cursor = append(got, m.MessageList.Messages...), m.MessageList.Cursor
		if q.Cursor == 0 {
			return p.sameMessages(d, "the threads", c, got, roots)
		}
	}
}

func (p *play) readsThread(d *device, c *conversation, root uint64) error {
	q, what := &wire.GetThread{Conversation: c.id, Root: root, Limit: 2, Backward: len(p.log)%2 == 0}, fmt.Sprint("thread ", root)
	want := c.shownReplies(c.members[d.user], root)
	if len(want) == 0 && !c.members[d.user].maySee(root) {
		return nil
	}
	var got []*wire.Message
	page := &wire.ThreadPage{More: true}
	for page.More {
		m, err := d.askOne(&wire.Request{Thread: q})
		if err != nil {
			return err
		}
		page = m.ThreadPage
		switch {
		case len(page.Replies) == 0:
			page.More = false
		case q.Backward:
			got, q.To = slices.Concat(page.Replies, got), page.Replies[0].Seq-1
		default:
			got, q.From = append(got, page.Replies...), page.Replies[len(page.Replies)-1].Seq+1
		}
	}
	p.sum.replies.Add(int64(len(want)))
	if err := p.sameMessages(d, what, c, append(got, page.Root), append(want, root)); err != nil {
		return err
	}
	return p.sameAnswer(d, what, c, &wire.ServerMessage{ThreadPage: &wire.ThreadPage{Summary: page.Summary}},
		&wire.ServerMessage{ThreadPage: &wire.ThreadPage{Summary: c.summary(d.user, root)}})
}

func (p *play) readsPins(d *device, c *conversation) error {
	if len(c.pins) == 0 {
		return nil
	}
	m, err := d.askOne(&wire.Request{PinnedMessages: &wire.GetPinnedMessages{Conversation: c.id}})
	if err != nil {
		return err
	}
	p.sum.pins.Add(int64(len(m.MessageList.Messages)))
	return p.sameMessages(d, "the pins", c, m.MessageList.Messages, c.pinsFor(d.user))
}

// readsVoters pages through the voters for the first option of each poll.
func (p *play) readsVoters(d *device, c *conversation) error {
	for i, x := range c.messages {
		if len(x.votes) == 0 || c.members[d.user].hidden[uint64(i+1)] { // hiding a poll does not take away access to it
			continue
		}
		q, got, want := &wire.GetVoters{Conversation: c.id, Seq: uint64(i + 1), Limit: 1}, &wire.Voters{}, &wire.Voters{}
		if vote := annotationOf(p.world.items(c, d.user, q.Seq, q.Seq)[0].Message.GetAnnotations(), typeVote); vote != nil {
			want.Users = vote.Tallies[0].Users
			p.sum.votes.Add(int64(vote.Count))
		}
		for more := true; more; more = len(q.Cursor) > 0 {
			all, err := d.ask(&wire.Request{Voters: q}) // a refusal names nobody
			if err != nil {
				return err
			}
			got.Users, q.Cursor = append(got.Users, all[0].Voters.GetUsers()...), all[0].Voters.GetCursor()
		}
		if err := p.sameAnswer(d, "voters", c, &wire.ServerMessage{Voters: got}, &wire.ServerMessage{Voters: want}); err != nil {
			return err
		}
	}
	return nil
}

// readAll reads a conversation with one mark, or with one for the timeline and each listed thread. Nothing may stay unread,
// whatever the model says.
func (p *play) readAll(d *device, c *conversation) error {
	h := d.shows[string(c.id)]
	if h == nil || p.oneIn(2) {
		return nil
	}
	apart := p.oneIn(2)
	marks := []*wire.Mark{{Conversation: c.id, Read: h.state.Last, TimelineOnly: apart, AllThreads: !apart}}
	for _, t := range h.state.Threads {
		if apart {
			marks = append(marks, &wire.Mark{Conversation: c.id, Thread: t.Root, Read: t.Last})
		}
	}
	if err := p.does(d, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: marks}}); err != nil {
		return err
	}
	m, err := d.askOne(&wire.Request{State: &wire.GetState{Conversation: c.id}})
	if s := m.GetState(); err == nil && (s.Unread > 0 || s.Mentions > 0 || len(s.Threads) > 0) {
		return fmt.Errorf("%s has read all of %s, and has %s", d.user, c.name, text(s))
	}
	return err
}
