package migrate

import (
	"cmp"
	"context"
	"math"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// bitSet is a set of small numbers.
type bitSet []uint64

func (s *bitSet) add(n int64) {
	for int64(len(*s)) <= n/64 {
		*s = append(*s, 0)
	}
	(*s)[n/64] |= 1 << (n % 64)
}

func (s bitSet) has(n int64) bool { return n/64 < int64(len(s)) && s[n/64]&(1<<(n%64)) != 0 }

// message returns the line for the next message. It has only what a load can store, and the rest is counted as left out.
func (c *conversationExport) message(ctx context.Context, from *admin.ExportedEntry) (*export.Message, error) {
	m := &export.Message{
		ID: strconv.FormatInt(from.Seq, 10), From: cmp.Or(from.From, placeholder.ID), At: from.At, Text: from.Text, EditedAt: from.Edited,
		Markdown: from.Markdown, Forwarded: from.Forwarded, Mentions: from.Mentions, Metadata: jsonOf(from.Metadata),
		Card: jsonOf(from.Card), Pinned: from.Pinned,
		MessageState: export.MessageState{Seq: from.Seq, Notice: from.Notice, Timer: from.Timer, ExpiresAt: from.Expires},
	}
	c.NamesPlaceholder = c.NamesPlaceholder || from.From == ""
	if from.Kind != "text" {
		m.Kind, m.Data = from.Kind, from.Data
	}
	if !m.ExpiresAt.IsZero() {
		c.leaveOut(1, "the time that a message has left: after a load its timer starts again, and --retention is that of the new server")
		if c.Expires.IsZero() || m.ExpiresAt.Before(c.Expires) {
			c.Expires = m.ExpiresAt
		}
	}
	if from.MentionsEveryone {
		c.leaveOut(1, "mentions of everyone; the messages stay")
	}
	c.link(m, from)
	c.addReactions(m, from)
	c.addCardState(m, from)
	for _, user := range from.HiddenFrom {
		c.hide(user, from.Seq)
	}
	c.written.add(from.Seq)
	return m, c.addFiles(ctx, m, from)
}

// reads reports whether a user is a member whose history has a message.
func (c *conversationExport) reads(user string, seq int64) bool {
	m := c.members[user]
	return m != nil && !m.Gaps.Has(seq)
}

// link keeps the references to messages that the export has.
func (c *conversationExport) link(m *export.Message, from *admin.ExportedEntry) {
	root := from.Thread
	if root != 0 && !c.written.has(root) {
		root = c.newRoots[from.Thread]
		if root == 0 {
			c.newRoots[from.Thread] = from.Seq
			c.leaveOut(1, "roots of threads that are gone: the first reply becomes the root")
		}
	}
	if root != 0 && !m.Notice && c.reads(m.From, from.Seq) && !c.reads(m.From, root) {
		root = 0
		c.leaveOut(1, "the thread of a reply whose author cannot read its root")
	}
	if root != 0 {
		m.Thread, m.ThreadOnly = strconv.FormatInt(root, 10), from.ThreadOnly
	}
	switch quoted := from.ReplyTo; {
	case quoted == 0 || quoted == from.Thread || quoted == root: // the server makes a reply quote its root
	case c.written.has(quoted):
		m.ReplyTo = strconv.FormatInt(quoted, 10)
	default:
		c.leaveOut(1, "quotes of messages that are gone")
	}
}

func (c *conversationExport) addReactions(m *export.Message, from *admin.ExportedEntry) {
	for _, r := range from.Reactions {
		if c.reads(r.User, from.Seq) {
			m.Reactions = append(m.Reactions, export.Reaction{User: r.User, Emoji: r.Emoji})
		} else {
			c.leaveOut(1, "reactions of users who have left, or cannot read the message")
		}
	}
	unnamed := from.ReactionCount - int64(len(from.Reactions))
	switch {
	case unnamed == 0:
	case c.Line.Kind == export.Room:
		for r := range c.reactions.All(export.Key{}.Number(uint64(from.Seq))) {
			m.Reactions = append(m.Reactions, *r)
			unnamed--
		}
		c.leaveOut(unnamed, "reactions in a channel whose users the server does not name: it names each current follower's newest 200")
	case c.hasBlock():
		c.leaveOut(unnamed, "reactions that a block hides from one user")
	case c.source.Encrypted:
		c.leaveOut(unnamed, "encrypted reactions")
	default:
		c.leaveOut(unnamed, "reactions of erased users")
	}
}

// hasBlock reports whether a user of a direct conversation blocks the peer.
func (c *conversationExport) hasBlock() bool {
	for _, m := range c.members {
		if m.Gaps.Has(math.MaxInt64) {
			return c.source.Kind == export.Direct
		}
	}
	return false
}

// addCardState handles the cards that have state: polls and calls.
func (c *conversationExport) addCardState(m *export.Message, from *admin.ExportedEntry) {
	byStaff := c.members[m.From] != nil && c.members[m.From].Role != "member"
	switch kind := from.Card["type"]; {
	case kind == "call":
		m.Card = nil
		c.leaveOut(1, "the details of calls; their messages stay as text")
	case kind == "poll" && c.Line.Kind == export.Room && !byStaff && !m.Notice:
		m.Card = nil
		c.leaveOut(1, "polls whose author is no longer staff of the channel; they stay as text, without votes")
	case kind == "poll" && from.Poll != nil:
		m.Poll = &export.Poll{Voters: from.Poll.Voters, Totals: from.Poll.Totals, Closed: from.Poll.Closed}
		for _, v := range from.Poll.Votes {
			if c.reads(v.User, from.Seq) {
				m.Poll.Votes = append(m.Poll.Votes, export.Vote{User: v.User, Options: v.Options})
			}
		}
		slices.SortFunc(m.Poll.Votes, func(a, b export.Vote) int { return cmp.Compare(a.User, b.User) })
		c.leaveOut(m.Poll.Voters-int64(len(m.Poll.Votes)), "the names of anonymous voters, and of those who have left; the totals stay")
		m.ClosePastPoll(time.Now())
		if anonymous := from.Card["anonymous"] == true || c.Line.Kind == export.Room; anonymous && m.Poll.Voters > 0 && !m.Poll.Closed {
			m.Poll.Closed = true
			c.leaveOut(1, "further voting in anonymous polls: they are closed, so that nobody votes twice")
		}
	}
}

// hide hides a message whose edit a user must not see. Only what they have read can be hidden.
func (c *conversationExport) hide(user string, seq int64) {
	m := c.members[user]
	if m == nil || m.Hidden.Has(seq) {
		return
	}
	i, _ := slices.BinarySearchFunc(m.Hidden, seq, func(r export.Range, seq int64) int { return cmp.Compare(r.From, seq) })
	m.Hidden = slices.Insert(m.Hidden, i, export.Range{From: seq, To: seq})
	if *m.ReadTo < seq {
		m.ReadTo, m.ReadConcealed = &seq, true
	}
	c.leaveOut(1, "the earlier text of a message that was edited during a block: it is hidden from the user who blocks")
}

func (c *conversationExport) addFiles(ctx context.Context, m *export.Message, from *admin.ExportedEntry) error {
	if len(from.Media) == 0 {
		return nil
	}
	m.Body, m.Kind, m.Data, m.Text = &export.Body{Kind: from.Kind, Data: m.Data}, "", nil, from.Text+from.Caption
	for i, media := range from.Media {
		name, err := c.copyFile(ctx, c.filesDir(), media, c.askFor(ctx))
		if err != nil {
			return err
		}
		f := export.File{Path: name, Name: "file"}
		if i < len(from.Files) {
			described := from.Files[i]
			f.Name, f.Type, f.Width, f.Height = cmp.Or(described.Name, f.Name), described.Type, described.Width, described.Height
		}
		if name == "" {
			f.Missing, m.Body = "the server no longer has it", nil // the body can have its preview
			c.leaveOut(1, "files that the server no longer has")
		}
		c.files[path.Base(name)], m.Files = true, append(m.Files, f)
	}
	return nil
}
