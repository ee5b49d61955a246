package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// ThreadSummary describes the replies to a message that the user can read.
type ThreadSummary struct {
	Count     int
	Last      parley.Seq // the newest; 0 if there is none
	LastAt    time.Time
	Authors   []string // the last three different ones, the newest first
	Following bool
}

// Replies returns the summary of the thread whose root is this message, also if that is deleted. It is zero without a thread.
func (m Message) Replies() ThreadSummary {
	a, _ := m.annotation(parley.AnnotationThread)
	if a.Thread == nil {
		return ThreadSummary{}
	}
	return *a.Thread
}

// ThreadPage is a page of a thread.
type ThreadPage struct {
	Root    *Message // nil if it has expired, is hidden or precedes the user's membership
	Summary ThreadSummary
	Replies []Message  // the oldest first
	Next    parley.Seq // the argument for the next page; 0 after the last
}

// Thread fetches the replies of a thread after a sequence, which is 0 for the first page. Messages, History and
// Received have all replies too. In an encrypted conversation, a page also has the stored replies that the server omits,
// if they are within MessagesMax sequences of either end of its range.
func (c *Client) Thread(ctx context.Context, id parley.ConversationID, root, after parley.Seq) (page ThreadPage, err error) {
	q := &wire.GetThread{Conversation: id[:], Root: uint64(root), From: uint64(after) + 1, Limit: pageMax}
	err = c.call(ctx, &wire.Request{Thread: q}, true, func(m *wire.ServerMessage) {
		w := m.ThreadPage
		page.Summary, page.Replies = summaryOf(w.GetSummary()), messagesOf(id, w.GetReplies())
		if w.GetRoot().GetSeq() == uint64(root) && root > 0 {
			page.Root = new(messageOf(id, w.Root))
		}
		for i := range page.Replies {
			if seq := page.Replies[i].Seq; w.GetMore() && seq > after {
				page.Next = max(page.Next, seq)
			}
		}
	})
	// The content of an encrypted message can contradict the server.
	page.Replies = c.withReplies(slices.DeleteFunc(page.Replies, func(m Message) bool { return m.Thread != root || m.Seq <= after }))
	if err != nil {
		return page, err
	}
	v, _ := c.Conversation(id)
	start, end := max(root, after), min(cmp.Or(page.Next, v.Last), v.Last)
	if v.EncryptedSince > 0 && start < end {
		err = c.addStoredReplies(&page, id, root, parley.SeqRange{From: start + 1, To: end})
	}
	return page, err
}

// addStoredReplies completes a page, because the server is not trusted to list an encrypted thread.
// The store has no index of threads, so only both ends of a long range are searched.
func (c *Client) addStoredReplies(page *ThreadPage, id parley.ConversationID, root parley.Seq, r parley.SeqRange) error {
	parts := []parley.SeqRange{r} // Messages reads the end
	if r.Len() > MessagesMax {
		parts = append(parts, parley.SeqRange{From: r.From, To: r.From + MessagesMax - 1})
	}
	for _, part := range parts {
		stored, _, err := c.Messages(id, part)
		if err != nil {
			return err
		}
		page.Replies = append(page.Replies, slices.DeleteFunc(stored, func(m Message) bool { return m.Thread != root || m.Deleted })...)
	}
	slices.SortStableFunc(page.Replies, func(a, b Message) int { return cmp.Compare(a.Seq, b.Seq) })
	page.Replies = slices.CompactFunc(page.Replies, func(a, b Message) bool { return a.Seq == b.Seq })
	return nil
}

// Threads fetches a page of the messages that have replies, the newest first. The cursor is 0 for the first page,
// and next is 0 after the last. A page can be empty although more follow.
func (c *Client) Threads(ctx context.Context, id parley.ConversationID, cursor uint64) (roots []Message, next uint64, err error) {
	return c.listMessages(ctx, id, &wire.Request{Threads: &wire.GetThreads{Conversation: id[:], Cursor: cursor}})
}

// FollowThread sets whether a thread's later replies are unread and notified. The user follows again when they reply or are mentioned.
func (c *Client) FollowThread(ctx context.Context, id parley.ConversationID, root parley.Seq, following bool) error {
	return c.amend(ctx, id, &wire.Request{FollowThread: &wire.FollowThread{Conversation: id[:], Root: uint64(root), Off: !following}}, root)
}

// TickOf is Tick for a message that may be a thread-only reply. That is never Read, because read marks pass it unseen.
func (c Conversation) TickOf(m Message) Status {
	if m.ThreadOnly {
		return min(c.Tick(m.Seq), Delivered)
	}
	return c.Tick(m.Seq)
}

// inThread completes the extras of a reply. It quotes what it answers, for clients that show no threads, and a reply
// to a reply goes into the same thread.
func (c *Client) inThread(id parley.ConversationID, x Extras) (Extras, error) {
	switch {
	case x.Thread == 0 && x.ThreadOnly:
		return x, fmt.Errorf("client: %w: ThreadOnly needs Thread", parley.BadRequest)
	case x.Thread == 0:
		return x, nil
	}
	x.ReplyTo = cmp.Or(x.ReplyTo, x.Thread)
	held, _, _ := c.Messages(id, parley.SeqRange{From: x.Thread, To: x.Thread}) // the server checks a root that is not held
	if len(held) > 0 && held[0].Thread > 0 {
		x.Thread = held[0].Thread
	}
	return x, nil
}

// replied has the summaries fetched after a new or deleted reply. The server raises the root's version, and pushes nothing for it.
func (v *conversation) replied(version parley.Version) {
	if version > 0 {
		v.Amended, v.Settled = max(v.Amended, version), min(v.Settled, version-1)
		v.behind, v.settling = true, min(v.settling, version-1)
	}
}

// refreshRoots fetches the summaries that count messages which are about to be hidden. c.mu is held.
func (c *Client) refreshRoots(v *conversation, gone parley.SeqRange) {
	if !v.HasThreads {
		return
	}
	messages, err := c.store.Messages(v.ID, gone, MessagesMax)
	var roots []parley.Seq
	for i := range messages {
		if root := messages[i].Thread; root > 0 && !gone.Contains(root) && !slices.Contains(roots, root) {
			roots = append(roots, root)
		}
	}
	if err != nil || len(messages) == MessagesMax || len(roots) > callsMax || (len(roots) > 0 && c.session == nil) {
		c.refreshAmendments(v)
		return
	}
	for _, root := range roots {
		id := v.ID
		q := &wire.GetAmendments{Conversation: id[:], From: uint64(root), To: uint64(root)}
		c.session.ask(&wire.Request{Amendments: q}, func(m *wire.ServerMessage) {
			switch {
			case c.conversations[id] != v || v.Incarnation != c.meta.Incarnation:
			case m.GetAmendments() == nil:
				c.refreshAmendments(v)
			default:
				c.layAll(v, m.Amendments, nil)
			}
		})
	}
}

// refreshAmendments has all amendments of the held messages fetched again. c.mu is held.
func (c *Client) refreshAmendments(v *conversation) {
	v.heldAsOf(0)
	c.save(v)
	c.wantPull(v)
}

func summaryOf(w *wire.ThreadSummary) ThreadSummary {
	return ThreadSummary{
		Count: int(w.GetReplies()), Last: parley.Seq(w.GetLast()), LastAt: timeOf(w.GetLastAt()),
		Authors: textsOf(w.GetAuthors()), Following: w.GetFollowing(),
	}
}

func wireSummary(s *ThreadSummary) *wire.ThreadSummary {
	if s == nil {
		return nil
	}
	return &wire.ThreadSummary{
		Replies: uint32(s.Count), Last: uint64(s.Last), LastAt: microsOf(s.LastAt), Authors: s.Authors, Following: s.Following,
	}
}
