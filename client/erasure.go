package client

import (
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// erasure removes an erased user's name from the messages on this device.
//
// A new user can take the same name later. So outside the direct conversation that reported
// the erasure, only messages up to the time of that report are changed.
type erasure struct {
	user   string
	direct parley.ConversationID
	others map[parley.ConversationID]bool // groups and channels
	at     time.Time
}

// departureMax is how long after that report a "left" event is still taken for the erased
// user's: the server works through the user's conversations one by one.
const departureMax = 10 * time.Minute

// peerErased reports whether v is a direct conversation whose other user was erased.
func (v *conversation) peerErased() bool {
	return v.Kind == parley.Direct && len(v.Members) == 1 && v.Members[0].User == ""
}

// forgetPeer drops the name and profile of the erased peer of a direct conversation, there
// and in groups and channels. An erasurePass changes the messages. c.mu is held.
func (c *Client) forgetPeer(direct *conversation, at time.Time) {
	i := slices.IndexFunc(direct.Members, func(m Member) bool { return m.User != "" })
	if i < 0 {
		return
	}
	peer := direct.Members[i]
	direct.Members = []Member{{Role: peer.Role, Watermarks: peer.Watermarks}}
	delete(c.people.presences, peer.User)
	delete(c.people.profiles, peer.User)

	e := &erasure{user: peer.User, direct: direct.ID, others: c.groupsAndChannels(), at: at}
	for id := range e.others {
		v := c.conversations[id]
		i, found := v.member(peer.User)
		if !found {
			continue
		}
		if v.Kind == parley.Group && v.Members[i].Role != 0 { // possibly a new user of that name
			v.membersKnown, v.membersStale = false, true
		}
		v.Members = slices.Delete(v.Members, i, i+1)
		c.put(v)
		c.wantPull(v)
	}
	c.people.erased[e.user] = e
	p := c.change()
	p.erasures = append(p.erasures, e)
	c.putMeta()
}

// groupsAndChannels returns the conversations that are not direct. c.mu is held.
func (c *Client) groupsAndChannels() map[parley.ConversationID]bool {
	all := make(map[parley.ConversationID]bool)
	for id, v := range c.conversations {
		if !id.IsDirect() && v.Kind != parley.Direct {
			all[id] = true
		}
	}
	return all
}

// covers reports whether a conversation may name the user.
func (e *erasure) covers(id parley.ConversationID) bool { return id == e.direct || e.others[id] }

// anonymizeChanges removes the name from a batch that is about to be stored.
func (e *erasure) anonymizeChanges(next *Changes) {
	for i := range next.Messages {
		e.anonymize(&next.Messages[i])
	}
	for i := range next.Amendments {
		if a := &next.Amendments[i]; e.covers(a.Conversation) {
			a.Reactions, a.Annotations = e.reactions(a.Reactions), e.annotations(a.Annotations)
		}
	}
}

// anonymize replaces the name in a message with the empty string, as the server does, and
// reports whether it did. It copies lists, because the application may hold the same ones.
func (e *erasure) anonymize(m *Message) bool {
	inEvent := m.Event != nil && slices.Contains(m.Event.Users, e.user)
	named := m.From == e.user || slices.Contains(m.Mentions, e.user) ||
		inEvent ||
		slices.ContainsFunc(m.Annotations, func(a Annotation) bool { return a.names(e.user) }) ||
		slices.ContainsFunc(m.Reactions, func(r Reaction) bool { return slices.Contains(r.Users, e.user) })
	until := e.at
	if m.Event != nil && m.Event.Type == parley.EventLeft {
		until = until.Add(departureMax)
	}
	if !named || (m.Conversation != e.direct && (m.At.After(until) || !e.others[m.Conversation])) {
		return false
	}
	if m.From == e.user {
		m.From = ""
	}
	m.Mentions, m.Reactions = e.users(m.Mentions), e.reactions(m.Reactions)
	m.Annotations = e.annotations(m.Annotations)
	if m.Event != nil {
		event := *m.Event
		event.Users = e.users(event.Users)
		m.Event = &event
	}
	return true
}

func (e *erasure) reactions(list []Reaction) []Reaction {
	list = slices.Clone(list)
	for i := range list {
		list[i].Users = e.users(list[i].Users)
	}
	return list
}

func (e *erasure) annotations(list []Annotation) []Annotation {
	list = slices.Clone(list)
	for i := range list {
		a := &list[i]
		if a.Thread != nil {
			a.Thread = new(*a.Thread)
			a.Thread.Authors = e.users(a.Thread.Authors)
		}
		a.Tallies = slices.Clone(a.Tallies)
		for j := range a.Tallies {
			a.Tallies[j].Users = e.users(a.Tallies[j].Users)
		}
	}
	return list
}

func (e *erasure) users(list []string) []string {
	list = slices.Clone(list)
	for i := range list {
		if list[i] == e.user {
			list[i] = ""
		}
	}
	return list
}
