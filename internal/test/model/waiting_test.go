package model

import (
	"slices"

	"github.com/parleychat/parley/wire"
)

// This file has the rule of docs/features/notifications.md#what-waits-for-a-user.

// waitsFor reports whether the message at a sequence is meant for a member, who has not seen it.
func (x *message) waitsFor(name string, seq, read uint64) bool {
	unseen := seq > read
	if x.threadOnly {
		unseen = x.unreadBy[name]
	}
	return unseen && x.counts() && x.from != name && !x.isGone()
}

func (x *message) hasMentionFor(name string) bool {
	return (x.everyone || slices.Contains(x.mentions, name)) && !x.markedBy[name]
}

// waiting returns the messages that wait for a user.
func (w *world) waiting(c *conversation, name string) (seqs []uint64) {
	for i, x := range c.messages {
		if w.users[name].blocks[x.from] && !c.isDirect() {
			continue
		}
		if seq := uint64(i + 1); c.has(name) && !w.blocks(name, c) && x.waitsFor(name, seq, c.members[name].read) {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// discountBlocked takes the messages of blocked authors out of the state of a group or channel.
func (w *world) discountBlocked(s *wire.State, c *conversation, name string) {
	if c.isDirect() {
		return
	}
	blocks := w.users[name].blocks
	s.Threads = c.unreadThreadsWithout(name, blocks)
	for i, x := range c.messages {
		if !blocks[x.from] || !x.waitsFor(name, uint64(i+1), s.Read) {
			continue
		}
		if x.hasMentionFor(name) && !c.isFollower(name) {
			s.Mentions--
		}
		if !x.threadOnly {
			s.UnreadBlocked++
		}
	}
}

// blocks reports what the device's direct conversations say.
func (d *device) blocks(user string) bool {
	for _, h := range d.shows {
		if h.state.Blocked && h.state.Peer.GetUser() == user {
			return true
		}
	}
	return false
}

// followBlocks asks for the states of groups and channels, as the SDKs do, because a block changes them without a push.
func (d *device) followBlocks() error {
	for _, h := range d.shows {
		if d.blocksChanged && h.state.Peer == nil {
			if err := d.stands(h); err != nil {
				return err
			}
		}
	}
	d.blocksChanged = false
	return nil
}
