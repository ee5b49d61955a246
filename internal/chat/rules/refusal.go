package rules

import "github.com/parleychat/parley"

// This file combines the roles of authority.go with a conversation's controls.

// writes are the permissions that every freeze withholds. The backend's freeze and a silence withhold all but exempt.
const (
	writes parley.Permissions = 1<<parley.MaySend | 1<<parley.MayAttach | 1<<parley.MayReact | 1<<parley.MayEdit |
		1<<parley.MayDelete | 1<<parley.MayMentionEveryone | 1<<parley.MayPin | 1<<parley.MayThread | 1<<parley.MayPoll |
		1<<parley.MayCall
	exempt parley.Permissions = 1<<parley.MayRead | 1<<parley.MayLeave | 1<<parley.MayDeleteAny

	// locked includes the policy, which sets the defaults, and with it encryption, which ends notices.
	locked parley.Permissions = 1<<parley.MaySetSlowMode | 1<<parley.MaySetPermissions | 1<<parley.MaySetPolicy

	// needSend are ways to send, so they also need parley.MaySend.
	needSend parley.Permissions = 1<<parley.MayAttach | 1<<parley.MayEdit | 1<<parley.MayMentionEveryone |
		1<<parley.MayThread | 1<<parley.MayPoll | 1<<parley.MayCall
)

// Refusal returns OK if an actor may do something at a time. Nothing is refused to the backend.
func (m Member) Refusal(p parley.Permission, now int64) parley.Code {
	if m.None() {
		return parley.OK
	}
	return m.Row.refusal(m.User(), m.Role(), p, now)
}

// refusal is Member.Refusal for a user who may have no place, as a follower has none.
func (c Conversation) refusal(u parley.UserID, role parley.Role, p parley.Permission, now int64) parley.Code {
	if code := c.restriction(u, p, now); code != parley.OK {
		return code
	}
	if role < c.least(p) || (needSend.Has(p) && role < c.least(parley.MaySend)) {
		return parley.NotAllowed
	}
	return parley.OK
}

// restriction returns the refusal that a freeze, a silence, the lock or a late join causes, whatever the user's role.
func (c Conversation) restriction(u parley.UserID, p parley.Permission, now int64) parley.Code {
	switch {
	case !c.extended() || exempt.Has(p):
		return parley.OK
	case c.controlFlag(controlFrozenByBackend), c.controlFlag(controlFrozen) && writes.Has(p):
		return parley.Frozen
	case c.SilencedUntil(u, now) != 0:
		return parley.Silenced
	case c.controlFlag(controlLocked) && locked.Has(p), newcomersLack.Has(p) && c.fields().has(fieldNewcomer):
		return parley.NotAllowed
	}
	return parley.OK
}

// SendRefusal returns OK if a member may send a new message at a time. An import passes a freeze and a silence.
func (m Member) SendRefusal(kind parley.Kind, x *parley.Extras, now int64) parley.Code {
	if m.Row.extended() {
		if code := m.Row.restriction(m.User(), parley.MaySend, now); code != parley.OK && x.Imported.IsZero() {
			return code
		}
		attaches := len(x.Media) > 0 || (kind != parley.KindText && kind != parley.KindCiphertext)
		forbiddenPoll := x.Card != "" && !m.May(parley.MayPoll) && isPollCard(x.Card)
		forbiddenReply := x.Thread != 0 && !m.May(parley.MayThread)
		if (attaches && !m.May(parley.MayAttach)) || forbiddenPoll || forbiddenReply || (x.Streaming && m.Row.Alone()) {
			return parley.NotAllowed
		}
	}
	if !m.Sends() || (x.MentionsEveryone && !m.May(parley.MayMentionEveryone)) {
		return parley.NotAllowed
	}
	return parley.OK
}

// Permissions returns what a member may do at a time.
func (m Member) Permissions(now int64) (set parley.Permissions) {
	if m.Flag(FlagBlocks) {
		return 1 << parley.MayRead
	}
	u, role := m.User(), m.Role()
	for p := range parley.Permission(len(authority)) {
		if m.Row.refusal(u, role, p, now) == parley.OK {
			set |= 1 << p
		}
	}
	if set.Has(parley.MayDeleteAny) {
		set |= 1 << parley.MayDelete
	}
	if m.Row.Held() {
		set &^= 1<<parley.MayDelete | 1<<parley.MayDeleteAny
	}
	if m.Row.Closed() {
		set &^= 1<<parley.MaySend | 1<<parley.MayAttach | 1<<parley.MayThread | 1<<parley.MayPoll | 1<<parley.MayCall
	}
	if !m.Row.Alone() && m.Row.needs(u) {
		set &^= 1 << parley.MayLeave
	}
	return set
}
