package export

import (
	"fmt"
	"slices"
)

// groupNearMax is the size from which a group may outgrow its limit before the last run.
const groupNearMax = GroupMax * 9 / 10

// Access is what decides the kinds and the members of conversations.
type Access struct {
	OpenChannels bool     // every full member gets the conversations that are public in the source
	Rooms        []string // IDs or titles of the conversations that become rooms at any size
	Erased       []string // subjects of the users who are left out
}

func (e *Export) noteAccess(u *User) {
	switch {
	case u.Service:
	case u.Guest && e.guest == nil:
		e.guest = u
	case !u.Guest && !u.Deactivated && e.Access.OpenChannels:
		e.fullMembers = append(e.fullMembers, u.ID)
	}
}

// chooseRooms applies Access.Rooms.
func (e *Export) chooseRooms() {
	if len(e.Access.Rooms) == 0 {
		return
	}
	unused := slices.Clone(e.Access.Rooms)
	for c := range e.conversations.All(nil) {
		names := func(name string) bool { return name != "" && (name == c.ID || name == c.Title) }
		if c.Kind != Direct && slices.ContainsFunc(e.Access.Rooms, names) {
			c.Kind, unused = Room, slices.DeleteFunc(unused, names)
			e.conversations.Set(KeyOf(c.ID), c)
		}
	}
	for _, name := range unused {
		e.Invalid("--rooms", "no channel or group of the export has the ID or title %.60q", name)
	}
}

// open gives the full members a conversation that is public in the source. Any user of Parley can join a
// public room, so that is enough only without guests. Otherwise, and in a group, they become members.
func (p *planner) open(listed []Member) {
	c := &p.plan
	if !p.Access.OpenChannels || !c.Public || c.Kind == Direct {
		return
	}
	isListed := map[string]bool{}
	for _, m := range listed {
		isListed[m.User] = true
	}
	others := slices.DeleteFunc(slices.Clone(p.fullMembers), func(id string) bool { return isListed[id] })
	isRoom := c.Kind == Room || len(c.Members)+len(others) > GroupMax
	if isRoom && c.Kind != Room {
		c.Kind = Room
		p.Report.Change(Conversations, c.Where, "open to more than 500 users: becomes a room, whose followers start muted")
	}
	if isRoom && p.guest == nil {
		return
	}
	for _, id := range others {
		m := Member{User: p.User(id).Subject, Role: "member", Muted: !isRoom}
		c.Members, p.members[m.User] = append(c.Members, m), m
	}
	c.Public, c.Incomplete = false, c.MemberCount > len(listed)
	c.Counts[Members] += len(others)
	p.Report.Found(Counts{Members: len(others)})
	p.Report.Change(Conversations, c.Where, "public in the source: every full member is added, muted")
}

// limitAccess makes a conversation private unless it is a room that every user may read.
func (p *planner) limitAccess() {
	c := &p.plan
	change := func(how string) { p.Report.Change(Conversations, c.Where, how) }
	switch {
	case !c.Public:
	case c.Kind != Room:
		c.Public = false
		change("public in the source: only its members can read it, unless you pass --open-channels")
	case p.guest != nil:
		c.Public = false
		change(fmt.Sprintf("public in the source: stays private, because the export has guests or outside users, such as %.60q; "+
			"--open-channels adds the full members", p.guest.ID))
	}
	if len(c.Members) == 0 && !c.Public {
		change("has no members: nobody can read it until you add some")
	}
	if c.Kind == Group && len(c.Members) >= groupNearMax {
		change("close to a group's limit of 500 members: if it may grow, name it in --rooms from the first run")
	}
}
