package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/match"
)

const (
	hitsUsual = 20
	hitsMax   = 100

	// neverEncrypted stands for the first encrypted sequence of a plain conversation.
	neverEncrypted parley.Seq = math.MaxUint64
)

// SearchOptions narrow a search. The zero value searches all of the user's conversations.
type SearchOptions struct {
	Conversation parley.ConversationID
	Sender       string
	Kind         parley.Kind // from parley.KindText to parley.KindDocument
	Since        time.Time   // only messages sent at this time or later; imported ones count by Message.Imported
	Until        time.Time   // only messages sent before this time
	Limit        int         // hits in one result, at most 100; default 20

	// DeviceOnly searches only what this device holds, and sends nothing to the server.
	DeviceOnly bool
	// Archive also searches messages that the server has archived, which is slower.
	Archive bool
	// Eager returns as soon as there are hits, so a result can be short before the end.
	Eager bool
	// Cursor is that of the previous result for the same query and options.
	Cursor *SearchCursor
}

// SearchResult is one page of a search.
type SearchResult struct {
	// Hits are newest first, also across results, and no message comes twice. A later result can have newer
	// ones within one conversation whose imported dates are out of order.
	Hits    []SearchHit
	Cursor  *SearchCursor // nil after the last page
	Skipped SearchSkipped
}

// SearchHit is a message that matches.
type SearchHit struct {
	Message Message
	Text    string      // what was searched: the text, or the caption and the file names, one on each line
	Ranges  []TextRange // the matches in Text, in order
}

// TextRange is the bytes text[Start:End].
type TextRange struct{ Start, End int }

// SearchSkipped is what a search has left out, in this result and those before it.
type SearchSkipped struct {
	Offline     bool // the server was unreachable or cannot search, so only this device was searched
	Unavailable bool // some conversations are on a shard that did not answer
	Archive     bool // archived messages; see SearchOptions.Archive

	// Encrypted are the encrypted messages that this device has not decrypted.
	Encrypted map[parley.ConversationID][]parley.SeqRange
}

// SearchCursor is where a search continues. It can be used more than once.
type SearchCursor struct {
	scopes  []searchScope // the conversations on the device
	asking  bool          // the server has more; otherwise server means nothing
	server  []byte        // its cursor
	reached time.Time     // its later pages have nothing newer; zero if that is unknown
	plain   bool          // the device also searches the messages that are not encrypted
	found   []SearchHit   // not returned yet, newest first
	seen    map[parley.MessageID]bool
	skipped SearchSkipped
}

// search is one call of Search.
type search struct {
	SearchCursor
	c       *Client
	query   string
	o       SearchOptions
	matcher *match.Matcher
}

// Search finds messages whose text, caption or file names contain every part of the query, whatever
// the case and accents. Spaces separate the parts, except within double quotes. An oversized query
// is parley.BadRequest, and so is an empty one without SearchOptions.Kind.
//
// The server searches plain messages. This device searches encrypted ones, and everything that it
// holds while it is offline. The query is not sent if the server has nothing to search.
func (c *Client) Search(ctx context.Context, query string, o SearchOptions) (SearchResult, error) {
	matcher, err := match.New(query)
	if query == "" && o.Kind != 0 {
		matcher, err = match.All(), nil
	}
	if err != nil {
		return SearchResult{}, fmt.Errorf("client: search: %w", err)
	}
	if o.Kind > parley.KindDocument {
		return SearchResult{}, fmt.Errorf("client: %w: messages of kind %v cannot be searched", parley.BadRequest, o.Kind)
	}
	o.Limit = min(cmp.Or(max(o.Limit, 0), hitsUsual), hitsMax)
	s := &search{c: c, query: query, o: o, matcher: matcher}
	if o.Cursor == nil {
		err = s.plan(ctx)
	} else {
		s.SearchCursor = *o.Cursor
		s.scopes, s.found = slices.Clone(s.scopes), slices.Clone(s.found)
	}
	seen := s.seen
	s.seen = make(map[parley.MessageID]bool, len(seen))
	maps.Copy(s.seen, seen)
	if err == nil {
		err = s.fill(ctx)
	}
	if err != nil {
		return SearchResult{}, err
	}
	return s.result(), nil
}

// fill searches until it has a page of hits, or nothing is left.
func (s *search) fill(ctx context.Context) error {
	for {
		// Across conversations, the server's first page says how far back the device must look.
		if serverFirst := s.asking && len(s.server) == 0 && s.o.Conversation.IsZero(); !serverFirst {
			if err := s.scan(ctx); err != nil || !s.asking || s.settled() >= s.wanted() {
				return err
			}
		}
		err := s.ask(ctx)
		if errors.Is(err, ErrInterrupted) {
			s.asking, s.plain, s.skipped.Offline = false, true, true
		} else if err != nil {
			return err
		}
	}
}

// wanted returns how many hits make a result.
func (s *search) wanted() int {
	if s.o.Eager {
		return 1
	}
	return s.o.Limit
}

// settled returns how many of the hits are newer than all that the server has yet to send.
func (s *search) settled() (n int) {
	switch {
	case !s.asking, !s.o.Conversation.IsZero(): // a conversation's encrypted messages are its newer ones
		return len(s.found)
	case s.plainHits() >= s.o.Limit: // also ends the result if the server names no time
		return s.o.Limit
	}
	for !s.reached.IsZero() && n < len(s.found) && !sentAt(&s.found[n].Message).Before(s.reached) {
		n++
	}
	return n
}

func (s *search) plainHits() (n int) {
	for i := range s.found {
		if m := &s.found[i].Message; m.Seq < s.c.encryptedFrom(m.Conversation) {
			n++
		}
	}
	return n
}

// sentAt returns the time by which a message is filtered and sorted.
func sentAt(m *Message) time.Time {
	if m.Imported.IsZero() {
		return m.At
	}
	return m.Imported
}

// take adds a message if it matches and is new.
func (s *search) take(m *Message) bool {
	content := parley.Message{Kind: m.Kind, Body: m.Body}
	content.Markdown, content.Card = m.Markdown, m.Card
	switch o := &s.o; {
	case m.Deleted, m.Streaming, o.Sender != "" && m.From != o.Sender, o.Kind != 0 && m.Kind != o.Kind:
		return false
	case sentAt(m).Before(o.Since), !o.Until.IsZero() && !sentAt(m).Before(o.Until):
		return false
	case !s.matcher.Finds(&content), s.seen[m.ID()]:
		return false
	}
	s.seen[m.ID()] = true
	hit := SearchHit{Message: *m, Text: s.matcher.Found(&content)}
	for _, r := range s.matcher.Ranges(hit.Text) {
		hit.Ranges = append(hit.Ranges, TextRange(r))
	}
	at, _ := slices.BinarySearchFunc(s.found, m, func(h SearchHit, m *Message) int {
		other := &h.Message
		return cmp.Or(sentAt(m).Compare(sentAt(other)), slices.Compare(m.Conversation[:], other.Conversation[:]), cmp.Compare(m.Seq, other.Seq))
	})
	s.found = slices.Insert(s.found, at, hit)
	return true
}

func (s *search) result() SearchResult {
	n := min(s.settled(), s.o.Limit)
	for i := range s.scopes { // an eager scan stops once its first hit is certain
		for scope := &s.scopes[i]; n > 1 && scope.to >= s.floor(scope) && scope.newest.After(sentAt(&s.found[n-1].Message)); {
			n--
		}
	}
	r := SearchResult{Hits: s.found[:n:n], Skipped: s.skipped}
	s.found = s.found[n:]
	more := s.asking || len(s.found) > 0
	for i := range s.scopes {
		scope := &s.scopes[i]
		more = more || scope.to >= s.floor(scope)
		if len(scope.lacking) == 0 {
			continue
		}
		if r.Skipped.Encrypted == nil {
			r.Skipped.Encrypted = make(map[parley.ConversationID][]parley.SeqRange)
		}
		r.Skipped.Encrypted[scope.id] = slices.Clone(scope.lacking)
	}
	if more {
		next := s.SearchCursor
		r.Cursor = &next
	}
	return r
}
