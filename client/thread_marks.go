package client

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// MarkTimelineRead is MarkRead for an application that hides thread-only replies in the timeline. It leaves threads unread.
func (c *Client) MarkTimelineRead(id parley.ConversationID, seq parley.Seq) error {
	return c.markRead(id, seq, true)
}

// MarkThreadRead says that the user has seen a thread's replies up to a sequence; 0 means all that the device has
// heard of. Like MarkRead, it also works offline.
func (c *Client) MarkThreadRead(id parley.ConversationID, root, seq parley.Seq) error {
	c.mu.Lock()
	v, err := c.conversations[id], c.usable()
	switch {
	case err != nil:
	case v == nil || root == 0 || root > v.Last:
		err = fmt.Errorf("%w: message %d of conversation %v", ErrUnknown, root, id)
	case len(v.ThreadMarks) >= marksMax && v.ThreadMarks[root] == 0:
		err = fmt.Errorf("client: the marks of %d threads are not sent yet: %w", len(v.ThreadMarks), parley.Overloaded)
	case seq == 0:
		c.markThread(v, root, v.Last)
	default:
		c.markThread(v, root, min(seq, v.Last))
	}
	p := c.change()
	c.mu.Unlock()
	if err != nil {
		return err
	}
	return c.await(p)
}

// markThreads reads the threads that have no unread reply after seq, and reports whether there were any. They get marks of
// their own, because the conversation's mark reads them only if it raises the watermark. c.mu is held.
func (c *Client) markThreads(v *conversation, seq parley.Seq) (marked bool) {
	for _, t := range slices.Clone(v.UnreadThreads) {
		if t.Newest <= seq {
			c.markThread(v, t.Root, seq)
			marked = true
		}
	}
	return marked
}

// markThread stores a thread's mark until the server has it. c.mu is held.
func (c *Client) markThread(v *conversation, root, seq parley.Seq) {
	if v.ThreadMarks == nil {
		v.ThreadMarks = make(map[parley.Seq]parley.Seq)
	}
	v.ThreadMarks[root] = max(v.ThreadMarks[root], seq)
	if v.EncryptedSince > 0 {
		v.ThreadRead = max(v.ThreadRead, seq)
	}
	c.dropUnseenReplies(v, func(reply, thread parley.Seq) bool { return thread == root && reply <= seq })
	timeline := v.Mentions - v.threadMentions()
	v.UnreadThreads = slices.DeleteFunc(v.UnreadThreads, func(t parley.UnreadThread) bool { return t.Root == root && t.Newest <= seq })
	v.setMentions(timeline)
	c.put(v)
	c.dueMarks(v)
}

func (v *conversation) hasRead(t parley.UnreadThread) bool { return t.Newest <= v.ThreadMarks[t.Root] }

// adoptThreads takes the unread threads of a state, except those that this device has read since.
func (v *conversation) adoptThreads(list []*wire.UnreadThread) {
	timeline := v.Mentions - v.threadMentions()
	v.UnreadThreads = nil
	for _, w := range list {
		t := parley.UnreadThread{
			Root: parley.Seq(w.Root), First: parley.Seq(w.First), Newest: parley.Seq(w.Last),
			Count: int(w.Unread), Mentions: int(w.Mentions),
		}
		if !v.hasRead(t) {
			v.UnreadThreads = append(v.UnreadThreads, t)
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(v.UnseenReplies)) {
		v.countReply(seq, v.UnseenReplies[seq])
	}
	v.setMentions(timeline)
}

// sendThreadMarks sends the stored marks of one conversation. The reply schedules the next. c.mu is held.
func (c *Client) sendThreadMarks(s *session) {
	maps.DeleteFunc(c.threadMarked, func(v *conversation, _ bool) bool { return len(v.ThreadMarks) == 0 || c.conversations[v.ID] != v })
	switch {
	case len(c.threadMarked) == 0 || s.markingThreads || c.meta.Restoring:
		return
	case time.Now().Before(s.marksAt):
		c.attend(s.marksAt)
		return
	}
	for v := range c.threadMarked {
		c.confirmThreadMarks(s, v)
		return
	}
}

func (c *Client) confirmThreadMarks(s *session, v *conversation) {
	var marks []*wire.Mark
	id := v.ID
	for root, read := range v.ThreadMarks {
		marks = append(marks, &wire.Mark{Conversation: id[:], Thread: uint64(root), Read: uint64(read)})
	}
	marks = marks[:min(len(marks), marksMax)]
	s.markingThreads = true
	s.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: marks}}, func(m *wire.ServerMessage) {
		s.markingThreads = false
		if m == nil {
			return
		}
		c.attend(time.Now())
		if parley.Code(m.Error.GetCode()).Retry() {
			s.marksAt = time.Now().Add(max(c.o.backoff(2), refusalOf(m.Error).RetryAfter))
			return
		}
		for _, mark := range marks {
			if root := parley.Seq(mark.Thread); v.ThreadMarks[root] <= parley.Seq(mark.Read) {
				delete(v.ThreadMarks, root)
			}
		}
		c.save(v)
	})
}
