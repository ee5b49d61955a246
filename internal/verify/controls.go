package verify

import (
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// The commands 87 to 90 of docs/internals/format/fields.md.
type (
	freeze struct {
		conversation parley.ConversationID
		actor        parley.UserID
		on           bool
	}
	control struct {
		conversation parley.ConversationID
		actor        parley.UserID
		change       controlChange
	}
	silence struct {
		conversation parley.ConversationID
		actor, user  parley.UserID
		until        int64
	}
	remind struct {
		Target
		blocked uint64 // two counts, which only the event uses
		thread  parley.Seq
	}
)

// controller finds the conversation and the actor of the first three.
func (m *Model) controller(
	c *Command, id parley.ConversationID, u parley.UserID, p parley.Permission,
) (*Conversation, *Member, parley.Code) {
	conv, by := m.actor(c, id, u)
	switch {
	case !m.allows(c, rules6):
		return nil, nil, parley.Unsupported
	case !m.backendReaches(id, conv) || (conv.Dormant && by.isBackend()):
		return nil, nil, parley.NotMember
	}
	return conv, by, m.refusal(c, conv, u, p)
}

func (b *freeze) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.controller(c, b.conversation, b.actor, parley.MayFreeze)
	if code != parley.OK {
		return 0, code
	}
	before := conv.Controls
	conv.Controls.Frozen, conv.Controls.FrozenByBackend = b.on, b.on && by.isBackend()
	if conv.Controls == before {
		return 0, parley.OK
	}
	return conv.system(c, b.actor), parley.OK
}

func (b *control) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.change.setsLimits() && m.allows(c, rules6) && !m.allows(c, rules8) {
		return 0, parley.BadRequest
	}
	needed := parley.MaySetSlowMode
	if b.change[tagPermissions] != nil || b.change[tagPublic] != nil {
		needed = parley.MaySetPermissions
	}
	conv, by, code := m.controller(c, b.conversation, b.actor, needed)
	if code != parley.OK {
		return 0, code
	}
	changed, valid := b.change.applyTo(conv.Controls, conv.Kind, m.allows(c, rules7))
	switch {
	case (b.change[tagLocked] != nil || b.change[tagFollowThreads] != nil) && !by.isBackend():
		return 0, parley.NotAllowed
	case !valid:
		return 0, parley.BadRequest
	}
	before := conv.Controls.Permissions[parley.MayLeave]
	if m.allows(c, rules7) && !by.isBackend() && changed.Permissions[parley.MayLeave] > max(before, parley.RoleMember) {
		changed.Permissions[parley.MayLeave] = before
	}
	seq := m.setControls(c, conv, b.actor, changed)
	m.noteLeaveRule(c, conv, b.change, by.isBackend())
	return seq, parley.OK
}

// noteLeaveRule records, after a change of the controls, whether the backend has restricted leaving.
func (m *Model) noteLeaveRule(c *Command, conv *Conversation, change controlChange, byBackend bool) {
	alone, _ := change.applyTo(parley.Controls{}, conv.Kind, true)
	set := byBackend && m.allows(c, rules7) && alone.Permissions[parley.MayLeave] != 0
	conv.leaveByBackend = (conv.leaveByBackend || set) && conv.Controls.Permissions[parley.MayLeave] > parley.RoleMember
}

// waivesLeaveRule reports whether a remove command needs no permission to leave.
func (conv *Conversation) waivesLeaveRule(c *Command) bool {
	return c.afterBlock && !conv.Controls.Locked && !conv.leaveByBackend
}

func (b *silence) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.controller(c, b.conversation, b.actor, parley.MaySilence)
	switch {
	case code != parley.Unsupported && b.until != 0 && b.until <= c.Time:
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	}
	former := m.allows(c, rules8) && (conv.Members[b.user] != nil || conv.Followers[b.user] != nil)
	switch who, ends := conv.member(b.user), withEnd(conv.Silenced, b.user, b.until, c.Time); {
	case who == nil && !conv.follows(b.user) && !former && b.until != 0:
		return 0, parley.NotMember
	case who != nil && who.Role >= by.Role, !b.actor.IsZero() && conv.backendSilenced[b.user] > c.Time:
		return 0, parley.NotAllowed
	case conv.silencedUntil(b.user, c.Time) == b.until:
	case len(ends) > silencesMax:
		return 0, parley.TooLarge
	default:
		conv.Silenced = ends
	}
	if b.actor.IsZero() {
		conv.backendSilenced = withEnd(conv.backendSilenced, b.user, b.until, c.Time)
	}
	return 0, parley.OK
}

// silencedUntil returns the end of a silence that has not lapsed, or 0.
func (conv *Conversation) silencedUntil(u parley.UserID, now int64) int64 {
	if end := conv.Silenced[u]; end > now {
		return end
	}
	return 0
}

// withEnd returns a copy of some users' end times in which one is set, or removed by 0, and none has passed.
func withEnd(ends map[parley.UserID]int64, u parley.UserID, end, now int64) map[parley.UserID]int64 {
	out := maps.Collect(maps.All(ends))
	out[u] = end
	maps.DeleteFunc(out, func(_ parley.UserID, t int64) bool { return t == 0 || t <= now })
	return out
}

// No other command depends on what a reminder records, so the model only decides whether it is rejected.
func (b *remind) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if !m.allows(c, rules6) {
		return 0, parley.Unsupported
	}
	if (b.thread != 0 || b.blocked != 0) && !m.allows(c, rules7) {
		return 0, parley.BadRequest
	}
	_, _, code := m.amends(c, &b.Target)
	return 0, code
}

// checkTagged compares a row's fields with the messages, and takes from it what no message records.
// The model must have the row's watermarks.
func (f *folder) checkTagged(id parley.ConversationID, same func(string, any, any), r *row, conv *Conversation) {
	x, streams := &r.tagged, conv.notices.streams
	same("backend-owned flag", x.backendOwned, conv.BackendOwned)
	same("frozen flag", x.controls.Frozen, conv.Controls.Frozen)
	same("frozen-by-backend flag", x.controls.FrozenByBackend, conv.Controls.FrozenByBackend)
	same("last notice", x.notices.lastOwn, conv.lastNotice)
	same("forgotten stream of notices", x.notices.forgotten, conv.notices.forgotten)
	for i := range min(len(streams), len(x.notices.streams)) {
		if conv.erased[streams[i].seq] {
			streams[i].hash = x.notices.streams[i].hash
		}
	}
	if !slices.Equal(x.notices.streams, streams) {
		same("streams of notices", fmt.Sprint(x.notices.streams), fmt.Sprint(streams))
	}
	if r.dormant && (x.controls != parley.Controls{} || len(x.silences)+len(x.reminded) > 0) {
		f.report.flaw("%v: a dormant conversation has controls, silences or reminders", id)
	}
	if version := f.report.Model.recorded; x.everHeld && version < rules9 {
		f.report.flaw("%v: has a hold under rules version %d", id, version)
	}
	for u := range x.silences {
		if conv.Members[u] == nil && conv.Kind != parley.Channel {
			f.report.flaw("%v: %v is silenced but was never a member", id, u)
		}
	}
	hasMessages := f.report.Model.rules[partitionOf(f.report.Partitions, r.tenant, id)] >= rules7 // and not watermarks
	for u, from := range x.reminded {
		who, seq := conv.Members[u], parley.Seq(from)
		if who == nil || conv.Kind == parley.Channel || seq > conv.last() || (!hasMessages && seq > who.Read+1) {
			f.report.flaw("%v: invalid reminder of %v from message %d", id, u, from)
		}
	}
	for u, until := range x.backendSilences {
		same("end of the backend's silence", until, x.silences[u])
	}
	conv.Controls, conv.Silenced, conv.backendSilenced = x.controls, x.silences, x.backendSilences
	conv.leaveByBackend = x.leaveByBackend
}
