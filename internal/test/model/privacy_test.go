package model

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// takePart records that a user chose to use a conversation. A dormant one wakes: both users
// have it from then on.
func (w *world) takePart(c *conversation, name string) {
	c.members[name].tookPart = true
	if !c.dormant {
		return
	}
	w.moment++
	c.dormant, c.active = false, w.moment
	for _, m := range c.members {
		m.role = wire.Role_ROLE_MEMBER
	}
}

// concealReads keeps hidden what a user read before turning hide_reads off.
func (w *world) concealReads(name string) {
	for _, c := range w.mineByNews(name) {
		m := c.members[name]
		m.concealed = c.isDirect() && m.read > 0
	}
}

// hidesRead reports whether a direct conversation hides the peer's read watermark from a user.
func (w *world) hidesRead(c *conversation, by string) bool {
	peer := c.peer(by)
	return c.isDirect() && (w.users[by].profile.HideReads || w.users[peer].profile.HideReads || c.members[peer].concealed)
}

// seesPresence reports whether a viewer sees a user's presence through some conversations.
func (w *world) seesPresence(viewer, name string, through []*conversation) bool {
	u := w.users[name]
	switch {
	case name == viewer:
		return true
	case !w.known(name) || u.blocks[viewer] || w.users[viewer].blocks[name]:
		return false
	case u.profile.LastSeenTo != wire.Audience_AUDIENCE_SHARED:
		return u.profile.LastSeenTo == wire.Audience_AUDIENCE_EVERYBODY
	}
	return slices.ContainsFunc(through, func(c *conversation) bool {
		return c.has(viewer) && c.has(name) && !c.isFollower(viewer) && !c.isFollower(name) && c.members[name].tookPart
	})
}

func (w *world) presences(by string, names []string, through []*conversation) *wire.ServerMessage {
	all := &wire.Presences{}
	for _, name := range names {
		all.Presences = append(all.Presences, &wire.Presence{User: name, Hidden: !w.seesPresence(by, name, through)})
	}
	return &wire.ServerMessage{Presences: all}
}

// watch returns the presence of the members of one conversation. A channel shows none.
func (w *world) watch(by string, q *wire.Watch) *wire.ServerMessage {
	c, m := w.place(by, q.Conversations[0])
	if m == nil {
		return w.answer(reasons{parley.NotMember})
	}
	var names []string
	for name := range c.members {
		if c.isDirect() || (c.has(name) && !c.isChannel()) {
			names = append(names, name)
		}
	}
	return w.presences(by, names, []*conversation{c})
}

// notePresence records who can see whose presence after a step.
func (p *play) notePresence() {
	for _, viewer := range p.people {
		for _, name := range p.people {
			if pair := [2]string{viewer, name}; !p.visible[pair] {
				p.visible[pair] = p.world.seesPresence(viewer, name, p.world.conversations)
			}
		}
	}
}

// checkPresence checks the presence hints that a device got. They can arrive late, so it is
// enough that the user was visible at some time.
func (p *play) checkPresence(d *device) error {
	for _, name := range d.seen {
		if !p.visible[[2]string{d.user, name}] {
			return fmt.Errorf("%s was pushed the presence of %s, which was never visible to them", d.user, name)
		}
	}
	return nil
}

func (p *play) aPresence(d *device) *wire.Request {
	if p.oneIn(2) {
		return &wire.Request{Watch: &wire.Watch{Conversations: [][]byte{p.somewhere(d).id}}}
	}
	return &wire.Request{Presence: &wire.GetPresence{Users: p.some(6)}}
}
