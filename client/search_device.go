package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// searchScope is how far a conversation was searched on the device.
type searchScope struct {
	id        parley.ConversationID
	encrypted parley.Seq      // the first encrypted sequence, or neverEncrypted
	stored    parley.SeqRange // what the key store may have
	lacking   ranges          // shared between cursors, so it is replaced and never changed
	to        parley.Seq      // the highest sequence that is left
	newest    time.Time       // none of those was sent later; zero if that is unknown
}

func (s *search) scopeOf(v *Conversation) (scope searchScope, err error) {
	scope = searchScope{id: v.ID, encrypted: s.c.encryptedFrom(v.ID), to: v.Last}
	if !v.Left && !v.Blocked { // otherwise Active is not the newest message's time
		scope.newest = v.Active
	}
	if scope.encrypted >= v.Last {
		return scope, nil
	}
	secret := parley.SeqRange{From: scope.encrypted + 1, To: v.Last}
	if s.c.layer == nil {
		scope.lacking = ranges{secret}
		return scope, nil
	}
	var lacking ranges
	scope.stored, lacking, err = s.c.layer.Coverage(v.ID)
	for _, r := range lacking.within(secret) {
		for _, hole := range ranges(v.Held).missing(r) {
			scope.lacking = append(scope.lacking, ranges(v.Hidden).missing(hole)...)
		}
	}
	return scope, err
}

// floor is the lowest sequence that the device searches.
func (s *search) floor(scope *searchScope) parley.Seq {
	if s.plain {
		return 1
	}
	return scope.encrypted
}

// scan searches each conversation backwards, for as long as it may have a hit that belongs on this page.
func (s *search) scan(ctx context.Context) error {
	for i := range s.scopes {
		for scope := &s.scopes[i]; scope.to >= s.floor(scope) && !s.outdone(scope); {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := s.scanNext(scope); errors.Is(err, ErrUnknown) { // the conversation is gone
				scope.to = 0
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// outdone reports whether the rest of a conversation can wait: the page is full of newer hits, or the server may still have some.
func (s *search) outdone(scope *searchScope) bool {
	if scope.newest.IsZero() {
		return false
	}
	if s.asking && scope.newest.Before(s.reached) {
		return true
	}
	return len(s.found) >= s.wanted() && scope.newest.Before(sentAt(&s.found[s.wanted()-1].Message))
}

// scanNext searches up to MessagesMax sequences.
func (s *search) scanNext(scope *searchScope) error {
	v, err := s.c.Conversation(scope.id)
	if err != nil {
		return err
	}
	r := parley.SeqRange{From: s.floor(scope), To: scope.to}
	r.To = max(ranges(v.Held).within(r).top(), ranges{scope.stored}.within(r).top())
	if r.To == 0 {
		scope.to = 0
		return nil
	}
	r.From = max(r.From, r.To-min(r.To, MessagesMax)+1)
	messages, err := s.read(&v, r, scope.stored)
	if err != nil {
		return err
	}
	scope.to = r.From - 1
	for i, hits := 0, 0; i < len(messages); i++ {
		m := &messages[i]
		if m.Unreadable == UnreadableHistory || m.Unreadable == UnreadableWaiting {
			scope.lacking = slices.Clone(scope.lacking).add(parley.SeqRange{From: m.Seq, To: m.Seq})
		}
		scope.newest = m.At // not the imported date: an import can follow newer messages
		if ranges(v.Hidden).contains(m.Seq) || !s.take(m) {
			continue
		}
		hits++
		if hits == s.o.Limit {
			scope.to = m.Seq - 1
			break
		}
	}
	return nil
}

// read returns the messages of a range, newest first: from the client's store, or else from the key store.
func (s *search) read(v *Conversation, r, stored parley.SeqRange) ([]Message, error) {
	messages, holes, err := s.c.Messages(v.ID, r)
	if err != nil {
		return nil, err
	}
	for _, hole := range ranges(holes).within(stored) {
		names := []string{s.o.Sender}
		for _, m := range v.Members {
			names = append(names, m.User)
		}
		decrypted, err := s.c.layer.Decrypted(v.ID, hole, names)
		if err != nil {
			return nil, err
		}
		for _, w := range decrypted {
			messages = append(messages, messageOf(v.ID, w))
		}
	}
	slices.SortFunc(messages, func(a, b Message) int { return cmp.Compare(b.Seq, a.Seq) })
	return messages, nil
}
