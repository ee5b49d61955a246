package verify

import "github.com/parleychat/parley"

// roleBackend is the rank of the application's backend.
const roleBackend = parley.RoleOwner + 1

func (who *Member) isBackend() bool { return who.Role == roleBackend }

// actor is like conversation, but from rules version 2 on it accepts the backend, which has no place.
func (m *Model) actor(c *Command, id parley.ConversationID, u parley.UserID) (*Conversation, *Member) {
	if conv := m.of(c, id); conv != nil && u.IsZero() && m.allows(c, rules2) {
		return conv, &Member{Role: roleBackend}
	}
	return m.conversation(c, id, u)
}

// onlyOwner reports whether who, which can be nil, is an owner and nobody else is.
func (conv *Conversation) onlyOwner(who *Member) bool {
	for _, other := range conv.Members {
		if other != who && other.Role == parley.RoleOwner {
			return false
		}
	}
	return who != nil && who.Role == parley.RoleOwner && !conv.BackendOwned
}

// needs reports whether u is the only user with a role in a channel that has followers.
func (conv *Conversation) needs(u parley.UserID) bool {
	if conv.member(u) == nil || conv.size() > 1 || conv.BackendOwned {
		return false
	}
	for _, w := range conv.Followers {
		if w.Follows() {
			return true
		}
	}
	return false
}
