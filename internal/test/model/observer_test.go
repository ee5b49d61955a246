package model

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/parleychat/parley/wire"
)

// flush takes in everything that the server has pushed so far.
func (d *device) flush() error {
	if _, err := d.askOne(&wire.Request{Badge: &wire.GetBadge{}}); err != nil {
		return err
	}
	return d.takeIn(len(d.waiting))
}

// actUnobserved has one user do something that another must not notice.
func (p *play) actUnobserved() error {
	actor, observer := p.twoUsers()
	if actor == nil {
		return nil
	}
	p.sum.hidden.Add(1)
	if p.oneIn(2) {
		return p.readUnobserved(actor, observer)
	}
	block := []*wire.Request{blocking(observer.user, true)}
	if p.oneIn(2) {
		block = append(block, blocking(observer.user, false))
	}
	// Like a mute or a pin, a block counts as a change of a conversation that both users have.
	// Ending it marks the messages in between as read.
	return p.unobserved(actor, observer, block, func(s *wire.State) {
		s.Version, s.Changed = 0, 0
		if len(block) > 1 {
			s.Peer.Delivered, s.Peer.Read = 0, 0
		}
	})
}

// readUnobserved has the actor read a new message with hide_reads on, and then turn it off.
func (p *play) readUnobserved(actor, observer *device) error {
	if err := p.does(observer, &wire.Request{Create: &wire.Create{Peer: actor.user}}); err != nil {
		return err
	}
	c := p.world.between(actor.user, observer.user)
	if err := p.does(observer, p.sending(observer, c)); err != nil {
		return err
	}
	if err := p.does(actor, &wire.Request{SetProfile: &wire.SetProfile{HideReads: new(true)}}); err != nil {
		return err
	}
	if err := actor.flush(); err != nil {
		return err
	}
	h := actor.shows[string(c.id)]
	if h == nil || h.state.Blocked || h.state.Last == 0 {
		return nil // there is nothing to read
	}
	read := []*wire.Request{{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: c.id, Read: h.state.Last}}}}}
	if p.oneIn(2) {
		read = append(read, &wire.Request{SetProfile: &wire.SetProfile{HideReads: new(false)}})
	}
	return p.unobserved(actor, observer, read, func(s *wire.State) { s.Version, s.Peer.Delivered = 0, 0 })
}

// unobserved checks that the actor's requests change none of the observer's states, and push
// at most a delivered watermark. In the state of their direct conversation, exempt clears the
// fields that may change.
func (p *play) unobserved(actor, observer *device, requests []*wire.Request, exempt func(*wire.State)) error {
	if err := observer.flush(); err != nil {
		return err
	}
	before, err := observer.observe(actor.user, exempt)
	if err != nil {
		return err
	}
	for _, q := range requests {
		if err := p.does(actor, q); err != nil {
			return err
		}
	}
	after, err := observer.observe(actor.user, exempt)
	if err != nil {
		return err
	}
	if diff := difference(after, before); diff != "" {
		return fmt.Errorf("%s can observe a hidden action of %s:\n%s", observer.user, actor.user, diff)
	}
	id := p.world.between(actor.user, observer.user).id
	for _, m := range observer.waiting {
		about := slices.Concat(m.State.GetConversation(), m.Message.GetConversation(), m.Amendment.GetConversation(), m.Marks.GetConversation())
		if m.ReplyTo == 0 && bytes.Equal(about, id) && (m.Marks == nil || m.Marks.Read > 0) {
			return fmt.Errorf("a hidden action of %s was pushed to %s: %s", actor.user, observer.user, text(m))
		}
	}
	return nil
}

// observe returns the states of a full sync, with their times and versions, sorted by ID.
func (d *device) observe(peer string, exempt func(*wire.State)) (*wire.SyncPage, error) {
	m, err := d.askOne(&wire.Request{Sync: &wire.Sync{}})
	if err != nil {
		return nil, err
	}
	states := m.SyncPage.States
	slices.SortFunc(states, func(a, b *wire.State) int { return bytes.Compare(a.Conversation, b.Conversation) })
	for _, s := range states {
		if s.Peer.GetUser() == peer {
			exempt(s)
		}
	}
	return &wire.SyncPage{States: states}, nil
}
