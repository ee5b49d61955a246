package export

import (
	"iter"
	"time"
)

// Tombstone is a message that the export marks as deleted or hidden.
type Tombstone struct {
	From string // empty if the source names no author
	At   time.Time
}

// Tombstones returns those of a plan, the oldest first.
func (e *Export) Tombstones(p *Plan) iter.Seq[*Tombstone] { return e.tombstones.All(KeyOf(p.ID)) }

// HasTombstone reports whether a plan has one for an author and a time.
func (e *Export) HasTombstone(p *Plan, from string, at time.Time) bool {
	return e.HasTombstoneFunc(p, at, func(author string) bool { return author == from })
}

// HasTombstoneFunc reports whether a plan has one for a time, without an author or with one that matches.
func (e *Export) HasTombstoneFunc(p *Plan, at time.Time, matches func(author string) bool) bool {
	if !p.HasTombstones {
		return false
	}
	for t := range e.tombstones.All(KeyOf(p.ID).Time(at)) {
		if t.From == "" || matches(t.From) {
			return true
		}
	}
	return false
}

func (p *planner) addTombstone(m *Message) {
	p.plan.HasTombstones = true
	t := Tombstone{p.subjectOf(m.From), m.At}
	p.tombstones.Set(KeyOf(p.plan.ID).Time(m.At).Text(m.ID).Text(m.From), &t)
	p.addToDigest(&t)
}

// subjectOf also maps a user whom only skipped records name. It returns "" if the map lacks them.
func (p *planner) subjectOf(id string) string {
	if id == "" {
		return ""
	}
	if u := p.User(id); u != nil {
		return u.Subject
	}
	return p.mapUser(&User{ID: id}, p.userMap).Subject
}

func (p *planner) skipAll(why string) {
	c := &p.plan
	p.Report.Skip(Counts{Conversations: 1, Members: max(len(c.Members), c.MemberCount)}, c.Where, why)
	for m := range p.messages.All(KeyOf(c.ID)) {
		p.Report.Skip(m.Counts(), m.Where, why)
		p.addTombstone(m)
	}
}

// addDeleted skips a conversation, and keeps what identifies the copy of an earlier run.
func (p *planner) addDeleted() {
	c := &p.plan
	p.skipAll("deleted or disabled conversation")
	if c.Members == nil {
		c.Members = []Member{}
	}
	for i, m := range c.Members {
		c.Members[i] = Member{User: p.subjectOf(m.User)}
	}
	c.Title = oneLine(c.Title)
	p.Deleted.Set(KeyOf(c.ID), c)
}
