package export

import (
	"cmp"
	"slices"
	"time"
)

// This file checks the fields of state.go, and maps the users in them.

// HasGaps reports whether a member has one.
func (p *Plan) HasGaps() bool {
	return slices.ContainsFunc(p.Members, func(m Member) bool { return len(m.Gaps) > 0 })
}

// OpensHistory reports whether a group, whose history is open now or not, is to have open history while it is loaded.
func (p *Plan) OpensHistory(now bool) bool {
	if p.Settings != nil {
		return now && p.Settings.OpenHistory && !p.HidesHistory()
	}
	return !p.HidesHistory() && !p.HasGaps()
}

func (m *Member) namesSeqs() bool { return m.ReadTo != nil || len(m.Gaps)+len(m.Hidden) > 0 }

// mapBlocks follows prepareUsers.
func (e *Export) mapBlocks() {
	for u := range e.Users.All(nil) {
		hasBlocks := len(u.Blocked) > 0
		u.Blocked = slices.DeleteFunc(u.Blocked, func(id string) bool { return e.erased[id] })
		for i, id := range u.Blocked {
			u.Blocked[i] = e.requireUser(id, u.Where).Subject
			if id == u.ID {
				e.Invalid(u.Where, "the user %.60q blocks themselves; remove that", id)
			}
		}
		if hasBlocks {
			e.SetUser(*u)
		}
	}
}

// checkOrder refuses a conversation whose restrictions could not be placed among its messages.
func (p *planner) checkOrder() {
	c := &p.plan
	switch {
	case p.numbered > 0 && p.unnumbered != "":
		p.Invalid(p.unnumbered, `"seq" is missing, and other messages of the conversation have one`)
	case p.unnumbered != "" && slices.ContainsFunc(c.Members, func(m Member) bool { return m.namesSeqs() }):
		p.Invalid(p.unnumbered, `"seq" is missing, and a member has "read_to", "gaps" or "hidden"`)
	case p.numbered > 0 && c.HidesHistory():
		p.Invalid(c.Where, `"history_from" needs messages in the order of their times; with "seq", use "gaps"`)
	case c.Kind == Room && c.HasGaps():
		p.Invalid(c.Where, `%.60q has a member with "gaps", which a room cannot have; remove that member or their gaps`, c.ID)
	}
}

// noteState precedes the decision whether a message is skipped.
func (p *planner) noteState(m *Message) {
	if m.Skip == "" && !m.ExpiresAt.IsZero() && m.ExpiresAt.Before(time.Now()) {
		m.Skip, m.Hidden = "has expired since the export", true
	}
	if m.Seq != 0 {
		p.numbered++
	} else if m.Skip == "" {
		p.unnumbered = cmp.Or(p.unnumbered, m.Where)
	}
}

func (p *planner) fitPoll(m *Message) {
	if m.Poll == nil {
		return
	}
	m.ClosePastPoll(time.Now())
	var votes []Vote
	for _, v := range m.Poll.Votes {
		if u := p.User(v.User); u != nil && p.reads(u.Subject, m.At, m.Seq) {
			votes = append(votes, Vote{u.Subject, v.Options})
		} else {
			m.Changes = append(m.Changes, "vote only counted: from a user who is no longer a member, or cannot read the poll")
		}
	}
	m.Poll.Votes, m.Poll.Voters = votes, max(m.Poll.Voters, int64(len(votes)))
}
