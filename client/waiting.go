package client

import (
	"slices"

	"github.com/parleychat/parley"
)

// TotalUnread is the number for a badge: Unread and the replies of UnreadThreads, without the messages of blocked users.
func (c Conversation) TotalUnread() uint64 {
	n := c.Unread() - min(c.Unread(), c.UnreadBlocked)
	for _, t := range c.UnreadThreads {
		n += uint64(t.Count)
	}
	return n
}

// adoptWaiting has everything synced once, because the states in an older store lack the permissions for threads and polls,
// and the mentions in threads. c.mu is held.
func (c *Client) adoptWaiting(features []string) {
	offered := slices.Contains(features, FeatureWaiting)
	if offered && !c.meta.Waiting {
		c.meta.Cursor = nil
	}
	c.meta.Waiting = offered
}

// threadMentions is the part of Mentions that a read mark of the timeline leaves.
func (v *conversation) threadMentions() (n int) {
	for _, t := range v.UnreadThreads {
		n += t.Mentions
	}
	return n
}

// setMentions sets Mentions from the number in the timeline.
func (v *conversation) setMentions(timeline int) {
	v.Mentions = min(max(timeline, 0)+v.threadMentions(), mentionsMax)
}

// blocks reports whether the user has blocked another. c.mu is held.
func (c *Client) blocks(user string) bool {
	if c.blocked == nil {
		c.blocked = make(map[string]bool)
		for _, v := range c.conversations {
			if v.Blocked && v.Peer() != "" {
				c.blocked[v.Peer()] = true
			}
		}
	}
	return c.blocked[user]
}

// blocksChanged fetches the states that a block can change. It affects the counts of groups and the right to leave them,
// but not their versions, so the server pushes nothing. c.mu is held.
func (c *Client) blocksChanged() {
	c.blocked = nil
	if c.session == nil {
		return
	}
	for id, v := range c.conversations {
		if c.session.seen[id] {
			continue // the running sync has brought its state
		}
		affected := v.Last > v.Marks.Read || v.HasThreads || len(v.UnreadThreads) > 0 || v.Controls.Permissions[parley.MayLeave] != 0
		if affected && v.Kind != parley.Direct && !v.Left {
			c.refreshControls(v)
		}
	}
}
