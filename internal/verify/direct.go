package verify

import "github.com/parleychat/parley"

// extended reports whether the command has fields of rules version 2.
func (b *Create) extended() bool {
	return b.Backend || b.Dormant || b.Metadata != "" || b.ExternalID != ""
}

// created applies the flags of a create command to the new conversation.
func (m *Model) created(c *Command, conv *Conversation, b *Create) {
	switch {
	case b.Dormant:
		conv.Dormant, conv.Members[b.Users[0]].Role = true, 0
	case b.Backend:
		for _, who := range conv.Members {
			who.TookPart = true
		}
	default:
		m.takePart(c, conv.Members[b.Actor])
	}
}

// takePart records that a user created or joined a conversation, or sent to it.
func (m *Model) takePart(c *Command, who *Member) {
	if !who.TookPart && m.allows(c, rules2) {
		who.TookPart, who.partUnknown = true, m.past
	}
}

// restart is reopen that also sets the metadata of a conversation that it wakes.
func (m *Model) restart(c *Command, conv *Conversation, b *Create) {
	dormant, current := conv.Dormant, m.allows(c, rules6)
	conv.reopen(b)
	if !dormant || conv.Dormant || b.Metadata == "" || (conv.deletion == nil && !current) || (conv.Metadata != "" && m.allows(c, rules7)) {
		return
	}
	conv.Metadata = b.Metadata
	if current && conv.Members[b.Users[0]].Blocked {
		conv.withheldFrom = b.Users[0]
	}
}

// reopen applies the creation of a direct conversation that exists.
func (conv *Conversation) reopen(b *Create) {
	switch by := conv.Members[b.Actor]; {
	case by == nil || conv.Kind != parley.Direct || conv.Closed:
	case b.Dormant:
		conv.admit(b.Actor)
	case b.Backend:
		by.TookPart, conv.Members[b.Users[0]].TookPart = true, true
		conv.wake()
	case !by.Blocked:
		by.TookPart = true
		conv.wake()
	}
}

// admit gives a role to a user of a direct conversation.
func (conv *Conversation) admit(u parley.UserID) {
	if who := conv.Members[u]; who != nil && !who.Erased {
		who.Role = parley.RoleMember
	}
}

// wake makes a dormant conversation an ordinary one.
func (conv *Conversation) wake() {
	if !conv.Dormant {
		return
	}
	conv.Dormant = false
	for u := range conv.Members {
		conv.admit(u)
	}
}

// conceal hides a member's read watermark from the peer until it rises.
func (m *Model) conceal(c *Command, b *Prefer) parley.Code {
	conv, who := m.conversation(c, b.Conversation, b.User)
	switch {
	case conv == nil:
		return parley.NotMember
	case conv.Kind != parley.Direct:
		return parley.BadRequest
	}
	who.Concealed = true
	return parley.OK
}
