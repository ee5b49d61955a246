// Package convert translates between the wire protocol's types and chat's.
package convert

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
)

// Encoder makes wire messages, in which users are named by their subjects. It never waits.
// It is not safe for concurrent use.
type Encoder struct {
	service *chat.Service
	check   bool            // collect the users who are not cached, instead of looking them up
	missing []parley.UserID // with check

	last        parley.UserID // consecutive messages often have one author
	lastSubject string
}

// NewEncoder returns an encoder for a caller that makes sure, with chat.Directory.Cached, that
// no user needs a lookup at another shard.
func NewEncoder(s *chat.Service) Encoder { return Encoder{service: s} }

// Build returns the result of encode. If that names users who are not cached, Build fetches them
// in one batch and calls encode again, so that a failed lookup is an error and never an empty name.
func Build[T any](ctx context.Context, s *chat.Service, encode func(e *Encoder) T) (out T, err error) {
	for range 3 { // the second attempt fails only if the cache is thrashing
		e := Encoder{service: s, check: true}
		result := encode(&e)
		if len(e.missing) == 0 || mutant.On(mutant.LeaderNameLeftEmpty) {
			return result, nil
		}
		if err := chat.DirectoryOf(s).Load(ctx, e.missing...); err != nil {
			return out, err
		}
	}
	return out, fmt.Errorf("%w: users were evicted from the directory cache; retry later", parley.Unavailable)
}

// Reset forgets the last subject, whose user may have been erased since.
func (e *Encoder) Reset() { e.last, e.lastSubject = parley.UserID{}, "" }

func (e *Encoder) available(u parley.UserID) bool {
	if u.IsZero() { // the operator
		return false
	}
	if e.check && !chat.DirectoryOf(e.service).Cached(u) {
		e.missing = append(e.missing, u)
		return false
	}
	return true
}

// Subject returns a user's external name. It is empty for an erased user.
func (e *Encoder) Subject(u parley.UserID) string {
	if u != e.last {
		e.last, e.lastSubject = u, ""
		if e.available(u) {
			e.lastSubject, _ = e.service.Subject(u)
		}
	}
	return e.lastSubject
}

// Person returns a user's subject and profile.
func (e *Encoder) Person(u parley.UserID) (string, chat.Profile) {
	if !e.available(u) {
		return "", chat.Profile{}
	}
	return e.service.Person(u)
}

func (e *Encoder) subjects(users []parley.UserID) (list []string) {
	for _, u := range users {
		list = append(list, e.Subject(u))
	}
	return list
}
