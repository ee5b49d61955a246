package client

import (
	"cmp"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// keepMax is how many of a conversation's newest messages are never evicted, if Options.HeldMax allows that many.
const keepMax = 100

// pin keeps a conversation's messages in the store until unpin is called.
func (c *Client) pin(id parley.ConversationID, viewed bool) (unpin func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.conversations[id]
	if v == nil || c.o.HeldMax <= 0 {
		return func() {}
	}
	v.readers++
	if viewed {
		v.viewedAt = time.Now()
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		v.readers--
		c.signal()
	}
}

// stored returns how many messages up to a sequence the store has.
func (v *conversation) stored(to parley.Seq) (n int) {
	for _, held := range ranges(v.Held).within(parley.SeqRange{From: 1, To: to}) {
		for _, readable := range ranges(v.Withheld).missing(held) {
			n += int(ranges(v.Hidden).missing(readable).size())
		}
	}
	return n
}

// evict brings a store that is above Options.HeldMax down to nine tenths of it. c.mu is held.
func (c *Client) evict() {
	if c.o.HeldMax <= 0 || c.heldRoom > 0 {
		return
	}
	var plain []*conversation // the store may have the only copy of a decrypted message
	c.heldRoom = c.o.HeldMax
	for _, v := range c.conversations {
		if v.EncryptedSince == 0 {
			plain = append(plain, v)
			c.heldRoom -= v.stored(v.Last)
		}
	}
	if c.heldRoom >= 0 {
		return
	}
	slices.SortFunc(plain, func(a, b *conversation) int {
		return cmp.Or(a.viewedAt.Compare(b.viewedAt), a.Active.Compare(b.Active))
	})
	keep := parley.Seq(min(max(c.o.HeldMax/2/len(plain), 1), keepMax))
	excess := c.o.HeldMax/10 - c.heldRoom
	for ; excess > 0 && len(plain) > 0; plain = plain[1:] {
		v := plain[0]
		to := v.Last - min(v.Last, keep)
		excess -= v.stored(to) // also those that can only go later, so that no other conversation pays for them
		c.evictUpTo(v, min(to, v.told, v.Counted))
	}
	if excess > c.o.HeldMax/10 { // the messages that are always kept exceed the limit, so the next pass waits for new ones
		c.heldRoom = c.o.HeldMax / 10
	}
}

func (c *Client) evictUpTo(v *conversation, to parley.Seq) {
	n := v.stored(to)
	if n == 0 || v.readers > 0 || len(v.Doubt) > 0 {
		return
	}
	c.heldRoom += n
	if v.Kind != parley.Channel {
		v.Marks.Delivered = max(v.Marks.Delivered, v.durable) // prefix continues from here
	}
	v.Held = ranges(v.Held).within(parley.SeqRange{From: to + 1, To: v.Last})
	changes := &c.change().changes
	changes.Cut = append(changes.Cut, Cut{v.ID, parley.SeqRange{From: 1, To: to}})
	changes.Messages = slices.DeleteFunc(changes.Messages, func(m Message) bool { return m.Conversation == v.ID && m.Seq <= to })
	c.put(v)
}
