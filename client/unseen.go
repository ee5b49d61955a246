package client

import (
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// An encrypted message can become readable after the read mark has passed its placeholder. The
// layer reports such messages, and the client counts them as unread until the next MarkRead.
// A thread-only reply counts in its thread, until that is marked.

// addUnseen counts those of some messages that the read mark has passed. The others are unread anyway. c.mu is held.
func (c *Client) addUnseen(v *conversation, arrived ranges, roots map[parley.Seq]parley.Seq) {
	skipped := ranges(slices.Clone(v.Hidden))
	for _, seq := range slices.Backward(slices.Sorted(maps.Keys(roots))) {
		c.addUnseenReply(v, seq, roots[seq])
		skipped = skipped.add(parley.SeqRange{From: seq, To: seq})
	}
	before := ranges(v.Unseen).size()
	for _, r := range arrived.within(parley.SeqRange{From: 1, To: v.Marks.Read}) {
		for _, shown := range skipped.missing(r) {
			v.Unseen = ranges(v.Unseen).add(shown)
		}
	}
	if ranges(v.Unseen).size() != before {
		c.put(v)
	}
}

// addUnseenReply counts a reply that a mark may have passed, unless its thread is unread there anyway. c.mu is held.
func (c *Client) addUnseenReply(v *conversation, seq, root parley.Seq) {
	unread := slices.ContainsFunc(v.UnreadThreads, func(t parley.UnreadThread) bool {
		return t.Root == root && t.First <= seq && seq <= t.Newest && v.UnseenReplies[t.Newest] == 0
	})
	if unread || v.Left || v.UnseenReplies[seq] != 0 || seq > max(v.Marks.Read, v.ThreadRead) || ranges(v.Hidden).contains(seq) {
		return
	}
	if v.UnseenReplies == nil {
		v.UnseenReplies = make(map[parley.Seq]parley.Seq)
	}
	v.UnseenReplies[seq] = root
	v.countReply(seq, root)
	c.put(v)
}

// countReply adds an unseen reply to the unread threads.
func (v *conversation) countReply(seq, root parley.Seq) {
	for i := range v.UnreadThreads {
		if t := &v.UnreadThreads[i]; t.Root == root {
			t.First, t.Newest, t.Count = min(t.First, seq), max(t.Newest, seq), t.Count+1
			return
		}
	}
	v.UnreadThreads = append(v.UnreadThreads, parley.UnreadThread{Root: root, First: seq, Newest: seq, Count: 1})
}

// unseenRepliesTo returns the unseen replies up to a sequence.
func (v *conversation) unseenRepliesTo(last parley.Seq) map[parley.Seq]parley.Seq {
	kept := maps.Clone(v.UnseenReplies)
	maps.DeleteFunc(kept, func(seq, _ parley.Seq) bool { return seq > last })
	return kept
}

// dropUnseenReplies stops counting the replies that f selects, and reports whether there were any. c.mu is held.
func (c *Client) dropUnseenReplies(v *conversation, f func(seq, root parley.Seq) bool) (dropped bool) {
	for seq, root := range v.UnseenReplies {
		if !f(seq, root) {
			continue
		}
		dropped = true
		delete(v.UnseenReplies, seq)
		if i := slices.IndexFunc(v.UnreadThreads, func(t parley.UnreadThread) bool { return t.Root == root }); i >= 0 {
			v.UnreadThreads[i].Count--
		}
	}
	if dropped {
		v.UnreadThreads = slices.DeleteFunc(v.UnreadThreads, func(t parley.UnreadThread) bool { return t.Count <= 0 })
		c.putSeen(v)
	}
	return dropped
}

// dropUnseen stops counting a range, and reports whether any of it was counted. c.mu is held.
func (c *Client) dropUnseen(v *conversation, r parley.SeqRange) bool {
	unseen := ranges(v.Unseen)
	if len(unseen.within(r)) == 0 {
		return false
	}
	v.Unseen = nil
	for _, old := range unseen {
		v.Unseen = append(v.Unseen, ranges{r}.missing(old)...)
	}
	c.putSeen(v)
	return true
}

// putSeen stores that fewer messages are unseen, and notifies the layer. c.mu is held.
func (c *Client) putSeen(v *conversation) {
	c.put(v)
	if s := c.session; s != nil && s.layer != nil {
		s.layer.Seen(v.ID)
	}
}

func (h host) Unseen(id parley.ConversationID, keep []parley.SeqRange) (left []parley.SeqRange, err error) {
	err = h.store(id, func(c *Client, v *conversation) bool {
		for _, r := range v.Unseen {
			left = append(left, ranges(keep).within(r)...)
		}
		changed := c.dropUnseenReplies(v, func(seq, _ parley.Seq) bool { return !ranges(keep).contains(seq) })
		if !slices.Equal(left, v.Unseen) {
			v.Unseen, changed = slices.Clone(left), true
			c.put(v)
		}
		for seq := range v.UnseenReplies {
			left = ranges(left).add(parley.SeqRange{From: seq, To: seq})
		}
		return changed
	})
	return left, err
}
