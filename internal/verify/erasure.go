package verify

import (
	"strings"

	"github.com/parleychat/parley"
)

// The commands of an erasure, from rules version 2 on.
type (
	// Retire locks out a user whose erasure has begun.
	Retire struct{ User parley.UserID }
	// Evict marks a place as that of an erased user, and closes a direct conversation.
	Evict struct {
		Conversation parley.ConversationID
		User         parley.UserID
	}
	// Unreact removes the actor's reaction. Author, At and Kind are not used.
	Unreact struct{ Target }
	// Retract erases the body of a report.
	Retract struct {
		Reports parley.ConversationID
		Seq     parley.Seq
	}
)

// keyOf finds a user of a tenant in Users.
func (m *Model) keyOf(t parley.TenantID, u parley.UserID) (key string, ok bool) {
	for key, id := range m.Users {
		if id == u && strings.HasPrefix(key, userKey(t, "")) {
			return key, true
		}
	}
	return "", false
}

func (b *Retire) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if !m.allows(c, rules2) {
		return 0, parley.Unsupported
	}
	if _, ok := m.keyOf(c.Tenant, b.User); ok {
		m.Retired[b.User] = true
	}
	return 0, parley.OK
}

// ofRules2 finds the conversation of a command that needs rules version 2.
func (m *Model) ofRules2(c *Command, id parley.ConversationID) (*Conversation, parley.Code) {
	if !m.allows(c, rules2) {
		return nil, parley.Unsupported
	}
	if conv := m.of(c, id); conv != nil {
		return conv, parley.OK
	}
	return nil, parley.NotMember
}

func (b *Evict) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, code := m.ofRules2(c, b.Conversation)
	if code != parley.OK {
		return 0, code
	}
	switch who := conv.Members[b.User]; {
	case who == nil:
		return 0, conv.evictFollower(b.User)
	case who.Erased:
	case conv.Kind == parley.Direct:
		who.Erased, who.Role, conv.Closed = true, 0, true
		who.unreadReplies = nil
		m.membersChanged(conv)
	case who.Role != 0:
		return 0, parley.NotAllowed
	default:
		who.Erased = true
	}
	return 0, parley.OK
}

func (b *Unreact) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, code := m.ofRules2(c, b.Conversation)
	if code != parley.OK {
		return 0, code
	}
	if conv.Controls.Hold {
		return 0, parley.Held
	}
	if a := conv.Amendments[b.Seq]; a != nil {
		delete(a.Reactions, b.Actor)
	}
	if w := conv.Followers[b.Actor]; w != nil {
		if !conv.IsGone(b.Seq) {
			conv.countEmoji(b.Seq, w.reacted[b.Seq], -1)
		}
		w.remember(b.Seq, "")
	}
	return 0, parley.OK
}

func (b *Retract) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case !m.allows(c, rules2):
		return 0, parley.Unsupported
	case b.Reports != reportsID(c.Tenant) || b.Seq == 0 || b.Seq > m.reports[c.Tenant]:
		return 0, parley.BadRequest
	}
	return 0, parley.OK
}
