package client

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const (
	// connectWait is how long a search waits for the first connection.
	connectWait = 2 * time.Second
	// probeMax is how many pages from before encryption are read to find out whether the server has anything to search.
	probeMax = 50
)

// encryptedFrom returns the first encrypted sequence of a conversation, or neverEncrypted. The
// server's word on messages from there on counts for nothing.
func (c *Client) encryptedFrom(id parley.ConversationID) parley.Seq {
	var pinned, stated parley.Seq
	if c.layer != nil {
		pinned = c.layer.Since(id)
	}
	c.mu.Lock()
	if v := c.conversations[id]; v != nil {
		stated = v.EncryptedSince
	}
	c.mu.Unlock()
	first := neverEncrypted
	for _, since := range [...]parley.Seq{pinned, stated} {
		if since > 0 {
			first = min(first, since)
		}
	}
	return first
}

// reachable reports whether there is a connection, and waits briefly unless an attempt has failed.
func (c *Client) reachable(ctx context.Context) bool {
	c.mu.Lock()
	failed := c.connection.Err != nil
	c.mu.Unlock()
	if failed {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	if _, err := c.waitOnline(ctx); err != nil {
		return false
	}
	c.mu.Unlock() // waitOnline returns with it
	return true
}

// plan decides what is searched where.
func (s *search) plan(ctx context.Context) error {
	all, err := s.conversations(ctx)
	if err != nil {
		return err
	}
	s.asking = len(all) == 0 // the first sync may be under way
	for i := range all {
		gap, err := s.plainGap(&all[i])
		if err != nil {
			return err
		}
		scope, err := s.scopeOf(&all[i])
		if err != nil {
			return err
		}
		s.asking, s.scopes = s.asking || gap > 0, append(s.scopes, scope)
	}
	s.asking = s.asking && !s.o.DeviceOnly
	s.plain = !s.asking
	return nil
}

// conversations returns those to search, the most recently active first.
func (s *search) conversations(ctx context.Context) ([]Conversation, error) {
	c, id := s.c, s.o.Conversation
	if id.IsZero() {
		all := c.Conversations()
		slices.SortStableFunc(all, func(a, b Conversation) int { return b.Active.Compare(a.Active) })
		return all, nil
	}
	if since := c.encryptedFrom(id); since != neverEncrypted && !s.o.DeviceOnly {
		if err := s.probe(ctx, id, since); err != nil {
			return nil, err
		}
	}
	v, err := c.Conversation(id)
	return []Conversation{v}, err
}

// probe reads back from the start of encryption until a message shows. A member who joined later
// finds none, and need not ask the server.
func (s *search) probe(ctx context.Context, id parley.ConversationID, since parley.Seq) error {
	for range probeMax {
		v, err := s.c.Conversation(id)
		if err != nil {
			return err
		}
		gap, err := s.plainGap(&v)
		if gap == 0 || err != nil {
			return err
		}
		shown, err := s.c.store.Messages(id, parley.SeqRange{From: 1, To: since - 1}, 1)
		if len(shown) > 0 || err != nil || !s.c.reachable(ctx) {
			return err
		}
		if filled, err := s.c.readHole(ctx, id, parley.SeqRange{From: 1, To: gap}); !filled || err != nil {
			return err
		}
	}
	return nil
}

// plainGap returns the highest sequence that only the server can search, or 0.
func (s *search) plainGap(v *Conversation) (parley.Seq, error) {
	plain := parley.SeqRange{From: 2, To: s.c.encryptedFrom(v.ID) - 1} // a group begins with the event of its creation
	if v.ID.IsDirect() {
		plain.From = 1
	}
	gap := ranges(v.Held).missing(plain).top()
	if gap == 0 || gap > v.Last || s.o.Since.IsZero() {
		return gap, nil
	}
	next, _, err := s.c.Messages(v.ID, parley.SeqRange{From: gap + 1, To: gap + pageMax})
	if len(next) > 0 && next[0].At.Before(s.o.Since) {
		return 0, err
	}
	return gap, err
}

// ask takes the server's next page. Without a connection it returns ErrInterrupted.
func (s *search) ask(ctx context.Context) error {
	if !s.c.reachable(ctx) {
		return ErrInterrupted
	}
	q := &wire.SearchMessages{
		Query: s.query, Conversation: mediaScope(s.o.Conversation), Sender: s.o.Sender, Kind: wire.Kind(s.o.Kind),
		Since: max(microsOf(s.o.Since), 0), Cursor: s.server, Limit: uint32(s.o.Limit), Archive: s.o.Archive,
	}
	if !s.o.Until.IsZero() {
		q.Until = max(microsOf(s.o.Until), 1)
	}
	var messages []Message
	err := s.c.call(ctx, &wire.Request{SearchMessages: q}, false, func(m *wire.ServerMessage) {
		page := m.SearchPage
		for _, hit := range page.GetHits() {
			if id, ok := conversationOf(hit.Message.GetConversation()); ok {
				messages = append(messages, messageOf(id, hit.Message))
			}
		}
		s.server = bytes.Clone(page.GetCursor())
		s.asking, s.reached = len(s.server) > 0, timeOf(page.GetReached())
		s.skipped.Archive = s.skipped.Archive || page.GetArchived()
		s.skipped.Unavailable = s.skipped.Unavailable || page.GetUnavailable()
	})
	if err != nil {
		return err
	}
	for i := range messages {
		if m := &messages[i]; m.Seq < s.c.encryptedFrom(m.Conversation) {
			m.Reactions = slices.DeleteFunc(m.Reactions, isSealed)
			s.take(m)
		}
	}
	return nil
}

// isSealed reports whether a reaction is encrypted, which it can be on an older, plain message.
func isSealed(r Reaction) bool {
	digest, ok := strings.CutPrefix(r.Emoji, "🔒")
	return ok && len(digest) == 32
}
