package verify

import "github.com/parleychat/parley"

// This file decides what docs/internals/format/fields.md adds to sends and edits.

// backendReaches reports whether the backend can add a notice or a control to a conversation, which may be nil.
// In a segment such a command proves that the conversation was woken, by a command that is not stored.
func (m *Model) backendReaches(id parley.ConversationID, conv *Conversation) bool {
	if conv != nil && m.past {
		conv.wake()
	}
	return conv != nil && id[6]>>4 != 5 // not a group of copies
}

// noticeSender returns the conversation of a notice, and the holder of its streams.
func (m *Model) noticeSender(c *Command, b *Send) (*Conversation, *Member) {
	conv := m.of(c, b.Conversation)
	if !m.backendReaches(b.Conversation, conv) {
		return nil, nil
	}
	return conv, &conv.notices
}

// allowsTagged reports whether the fields of a send fit the rules version and its other extras.
func (m *Model) allowsTagged(c *Command, b *Send) bool {
	switch x := b.tagged; {
	case x == sendFields{}:
		return true
	case b.streaming && (x.notice || x.silent || x.card > 0), x.notice && b.From.IsZero():
		return false
	case x.notice && b.Imported && !b.erased:
		return m.allows(c, rules9)
	}
	return m.allows(c, rules6)
}

func (conv *Conversation) noticeRefusal(b *Send) parley.Code {
	switch {
	case conv.Dormant:
		return parley.NotMember
	case conv.Closed:
		return parley.UnknownUser
	case conv.Encryption != nil:
		return parley.Encrypted
	case b.tagged.everyone && conv.Kind != parley.Group:
		return parley.NotAllowed
	}
	return parley.OK
}

// mentionEveryone records the last message as a mention of all members but its author.
func (conv *Conversation) mentionEveryone(author parley.UserID) {
	for u, who := range conv.Members {
		if who.Role != 0 && u != author {
			conv.mentions[u] = append(conv.mentions[u], conv.last())
		}
	}
}

// outdates reports whether a revise command was made from another edit than the newest, or an edit would drop its card.
func (conv *Conversation) outdates(b *Edit) bool {
	newest, hasCard := parley.Seq(0), false
	if a := conv.Amendments[b.Seq]; a != nil {
		newest, hasCard = a.Edit, a.hasCard
	}
	if b.revision == nil {
		return hasCard
	}
	return b.revision.after != newest
}

// noteNotice allows the entry that a notice puts into the list of its author's notices. It outlasts the conversation.
func (f *folder) noteNotice(c *Command) {
	if b, ok := c.Body.(*Send); ok && b.tagged.notice && f.report.Model.recorded >= rules7 {
		f.noticed[listKey{parley.UserID(companionID('N', parley.ConversationID{}, b.From)), b.Conversation}] = true
	}
}
