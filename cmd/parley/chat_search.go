package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley/client"
)

// chatSearch is a search that /more can continue.
type chatSearch struct {
	query   string
	options client.SearchOptions
}

// search shows the first hits in all conversations, or with /find in the open one.
func (s *chatSession) search(ctx context.Context, command, query string) error {
	if query == "" {
		return fmt.Errorf("usage: %s TEXT", command)
	}
	if slices.ContainsFunc(append(strings.Fields(query), query), chatIsSecret) {
		return errors.New("not searched: that is a recovery code, which must not reach the server")
	}
	s.searched = &chatSearch{query: query}
	if command == "/find" {
		if s.open.IsZero() {
			s.searched = nil
			return errNothingOpen
		}
		s.searched.options.Conversation = s.open
	}
	return s.showHits(ctx)
}

// showHits shows the next page of the last search.
func (s *chatSession) showHits(ctx context.Context) error {
	q := s.searched
	if q == nil {
		return errors.New("there is no search to continue; start one with /search TEXT")
	}
	r, err := s.c.Search(ctx, q.query, q.options)
	if err != nil {
		return err
	}
	for i := range r.Hits {
		m := &r.Hits[i].Message
		s.print(fmt.Sprintf("* found in [%s] %d %s: %s", s.name(m.Conversation), m.Seq, chatFrom(m), chatClean(r.Hits[i].Text)))
	}
	s.showSkipped(r.Skipped)
	q.options.Cursor = r.Cursor
	switch {
	case r.Cursor != nil:
		s.print("* /more continues the search")
		return nil
	case len(r.Hits) == 0:
		s.print("* nothing found")
	}
	s.searched = nil
	return nil
}

func (s *chatSession) showSkipped(skipped client.SearchSkipped) {
	if skipped.Offline {
		s.print("* not searched: the server; these results are from this device")
	}
	if skipped.Unavailable {
		s.print("* not searched: conversations that are unavailable now")
	}
	if skipped.Archive {
		s.print("* not searched: archived messages")
	}
	if n := len(skipped.Encrypted); n > 0 {
		s.print(fmt.Sprintf("* not searched: encrypted messages that this device cannot read (conversations: %d)", n))
	}
}
