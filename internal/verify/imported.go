package verify

import "github.com/parleychat/parley"

// sender finds the conversation and the author of a send. From rules version 2 on, the
// author of an imported message can be a former member.
func (m *Model) sender(c *Command, b *Send) (*Conversation, *Member) {
	if b.tagged.notice && m.allows(c, rules6) {
		return m.noticeSender(c, b)
	}
	if conv := m.of(c, b.Conversation); m.sendsAsFollower(c, b) {
		return conv, conv.streamsOf(b.From)
	}
	if conv := m.of(c, b.Conversation); conv != nil && conv.Kind != parley.Direct && b.Imported && m.allows(c, rules2) {
		if who := conv.Members[b.From]; who != nil && !who.Erased {
			return conv, who
		}
	}
	return m.conversation(c, b.Conversation, b.From)
}

// readQuietly marks the last message as read for the members who had nothing unread before it.
func (conv *Conversation) readQuietly() {
	last := conv.last()
	for u, who := range conv.Members {
		if who.Role == 0 || who.Blocked || (conv.threaded && len(conv.timelineMentions(u)) > 0) {
			continue
		}
		s := who.Read + 1
		for s < last && (!conv.Messages[s-1].Counts || conv.Messages[s-1].From == u || conv.IsGone(s)) {
			s++
		}
		if s == last {
			who.Delivered, who.Read = last, last
		}
	}
}
