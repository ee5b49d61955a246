package client

import (
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// indicator is the user's typing indicator in one conversation.
type indicator struct {
	shown, active bool      // whether the others see it, and whether they should
	startedAt     time.Time // when the last start was sent
	stopAt        time.Time
}

// Typing reports that the user is typing in a conversation, or has stopped. Call it on every
// keystroke: it repeats the indicator at most every 4 seconds, and sends nothing while offline.
// A stop is sent after half a second, unless a message has ended the indicator by then. It does not block.
func (c *Client) Typing(id parley.ConversationID, active bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setTyping(id, active)
}

// setTyping is Typing with c.mu held.
func (c *Client) setTyping(id parley.ConversationID, active bool) {
	s, x := c.session, c.people.typed[id]
	stopped := !active && (x == nil || !x.active)
	if s == nil || s.leaving != nil || stopped {
		return
	}
	now := time.Now()
	if active && (x == nil || now.Sub(x.startedAt) >= c.o.typingEvery) {
		x = &indicator{}
		c.people.typed[id] = x
	}
	x.active, x.stopAt = active, now.Add(c.o.typingStopWait)
	c.sendTyping(s, now)
}

// typingEnded records that the server has accepted a message, which ends the indicator. The user
// may be typing the next one. c.mu is held.
func (c *Client) typingEnded(id parley.ConversationID) {
	if x := c.people.typed[id]; x != nil {
		x.shown = false
		c.attend(time.Now())
	}
}

// sendTyping sends the starts and stops that are due. c.mu is held.
func (c *Client) sendTyping(s *session, now time.Time) {
	for id, x := range c.people.typed {
		due := x.stopAt
		if x.active {
			due = x.startedAt.Add(c.o.typingRestartWait)
		}
		switch {
		case !x.startedAt.IsZero() && now.Sub(x.startedAt) >= c.o.typingEnds:
			delete(c.people.typed, id) // it has timed out
		case x.shown == x.active:
		case now.Before(due):
			c.attend(due)
		default:
			x.shown = x.active
			if x.active {
				x.startedAt = now
			}
			s.hint(&wire.Typing{Conversation: slices.Clone(id[:]), Active: x.active})
		}
	}
}
