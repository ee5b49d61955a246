package client

import "github.com/parleychat/parley"

// A restored server gives the sequences that it has lost to other messages. A draft that replies to a
// lost message must not quote the new one, or land in its thread.

// awaitsComparison reports whether a draft replies to a message that a restore may have taken. c.mu is held.
func (c *Client) awaitsComparison(d *draft) bool {
	v := c.conversations[d.Conversation]
	return v != nil && len(v.Doubt) > 0 && (d.ReplyTo > 0 || d.Thread > 0)
}

// detachReplies removes the references of queued and failed drafts to lost messages. Such a draft is
// not on the server, whose log ends before the message that it replies to. c.mu is held.
func (c *Client) detachReplies(id parley.ConversationID, lost parley.SeqRange) {
	for _, d := range c.drafts {
		if d.Conversation != id || d.Status == Sent || (!lost.Contains(d.Thread) && !lost.Contains(d.ReplyTo)) {
			continue
		}
		if lost.Contains(d.Thread) {
			d.Thread, d.ThreadOnly = 0, false
		}
		d.ReplyTo = d.Thread
		c.storeLane(c.lane(id), d)
		c.tell(note{kind: noteDraft, draft: d.ID})
	}
}
