package chat

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// An erasure waits while one of the user's conversations is on hold. That needs no record of its own: such a user is in
// the list of erasures, is locked out, and still exists.

// waitingErasures are those of this shard's users, as far as this Service has found them.
type waitingErasures struct {
	mu     sync.Mutex // guards below
	loaded bool       // from the list
	byUser map[parley.Identity]waitingErasure
}

type waitingErasure struct {
	messages bool
	held     []parley.ConversationID // the next attempt follows the release of any; empty if it is due now
}

// note records an erasure, and reports whether this or an earlier request for it includes the user's messages.
func (w *waitingErasures) note(who parley.Identity, messages bool, held []parley.ConversationID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byUser == nil {
		w.byUser = make(map[parley.Identity]waitingErasure)
	}
	messages = messages || w.byUser[who].messages
	w.byUser[who] = waitingErasure{messages, held}
	return messages
}

func (w *waitingErasures) remove(who parley.Identity) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byUser, who)
}

// loadWaiting returns a copy of the waiting erasures. Its first call reads the list.
func (s *Service) loadWaiting() (map[parley.Identity]waitingErasure, error) {
	w := &s.waiting
	w.mu.Lock()
	loaded := w.loaded
	w.mu.Unlock()
	if !loaded {
		err := s.eachErasure(func(e parley.Erasure) error {
			if !s.foreign(e.User) && s.isRetired(e.User) {
				w.note(parley.Identity{Tenant: e.Tenant, User: e.User}, e.Messages, nil)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loaded = true
	return maps.Clone(w.byUser), nil
}

// userHolds are those of a user's conversations that are on hold, and those that were.
type userHolds struct{ Held, Released []parley.ConversationID }

var callHoldsOf = shard.Method[parley.Identity, userHolds]{Name: "chat.holds-of"}

// holdsOf is holdsHere on all shards. It finds none once the user is forgotten.
func (s *Service) holdsOf(ctx context.Context, who parley.Identity) (all userHolds, err error) {
	if _, exists := s.Subject(who.User); !exists {
		return all, nil
	}
	if s.shards == nil {
		return s.holdsHere(ctx, who)
	}
	err = eraseEverywhere(ctx, s, callHoldsOf, who, func(x userHolds) {
		all.Held, all.Released = append(all.Held, x.Held...), append(all.Released, x.Released...)
	})
	return all, err
}

func (s *Service) holdsHere(ctx context.Context, who parley.Identity) (x userHolds, err error) {
	for _, list := range []parley.UserID{who.User, rules.NoticeListOf(who.User)} {
		ids, err := s.Conversations(ctx, parley.Identity{User: list})
		for i := 0; err == nil && i < len(ids); i++ {
			err = s.lookStored(ctx, who.Tenant, ids[i], func(row rules.Conversation) {
				if row.Held() {
					x.Held = append(x.Held, ids[i])
				} else if row.Released() {
					x.Released = append(x.Released, ids[i])
				}
			})
		}
		if err != nil {
			return userHolds{}, err
		}
	}
	return x, nil
}

// finishErasure forgets a user, unless a hold makes that wait. It first deletes what earlier holds have kept: one
// of them may have ended after the Eraser had passed its conversation.
func (s *Service) finishErasure(ctx context.Context, who parley.Identity, messages bool) (waits bool, err error) {
	x, err := s.forgetUnlessHeld(ctx, who, true)
	if err != nil || len(x.Held)+len(x.Released) == 0 {
		return false, err
	}
	if _, err := s.loadWaiting(); err != nil {
		return false, err
	}
	held := x.Held
	if s.waiting.note(who, messages, nil) {
		again, err := s.deleteReleased(ctx, who, x.Released)
		if err != nil {
			return false, err
		}
		held = append(held, again...)
	}
	if len(held) == 0 {
		x, err = s.forgetUnlessHeld(ctx, who, false)
		if err != nil || len(x.Held) == 0 {
			return false, err
		}
		held = x.Held
	}
	s.waiting.note(who, messages, held)
	// This locks out a user whom no Eraser has. Like any command, it also wakes the caller of ResumeErasures.
	if err := s.appendAccount(ctx, who, rules.KindRetire, who.User[:]); err != nil || s.shards == nil {
		return true, err
	}
	return true, s.shards.dropJob(who.User)
}

// forgetUnlessHeld returns a user's holds, and forgets the user if none is on. With orReleased, those that have ended count too.
func (s *Service) forgetUnlessHeld(ctx context.Context, who parley.Identity, orReleased bool) (userHolds, error) {
	defer s.destroying.enter(nil).Done()
	x, err := s.holdsOf(ctx, who)
	switch {
	case err != nil || len(x.Held) > 0 || (orReleased && len(x.Released) > 0):
		return x, err
	case s.shards == nil:
		err = s.forget(ctx, who)
	default:
		err = s.shards.forget(ctx, who)
	}
	if err == nil {
		s.waiting.remove(who)
	}
	return x, err
}

// deleteReleased deletes a user's messages in some conversations, and returns those that are on hold again.
func (s *Service) deleteReleased(
	ctx context.Context, who parley.Identity, released []parley.ConversationID,
) (held []parley.ConversationID, err error) {
	for _, c := range released {
		e := s.eraser(who, true)
		e.Conversation = c
		for more := true; more; {
			more, err = e.step(ctx, true)
			if err != nil {
				return nil, err
			}
		}
		if e.Kept > 0 {
			held = append(held, c)
		}
	}
	return held, nil
}

// ResumeErasures continues each waiting erasure one of whose holds has ended, and reports whether any was waiting.
// Call it regularly while it does, and otherwise after commands.
func (s *Service) ResumeErasures(ctx context.Context) (waiting bool, failed error) {
	all, err := s.loadWaiting()
	if err != nil {
		return true, err
	}
	isHeld := make(map[conversationRef]bool) // many users can wait for one conversation
	byUser := func(a, b parley.Identity) int { return rules.CompareUsers(a.User, b.User) }
	for _, who := range slices.SortedFunc(maps.Keys(all), byUser) {
		due, err := s.anyReleased(ctx, who.Tenant, all[who].held, isHeld)
		if due {
			err = s.eraseListed(ctx, who, all[who].messages)
		}
		if err != nil {
			failed = cmp.Or(failed, fmt.Errorf("erase user %v: %w", who.User, err))
		}
	}
	return len(all) > 0, failed
}

// anyReleased reports whether one of some conversations is not on hold, or there are none. It adds to isHeld.
func (s *Service) anyReleased(
	ctx context.Context, t parley.TenantID, ids []parley.ConversationID, isHeld map[conversationRef]bool,
) (bool, error) {
	for _, id := range ids {
		c := conversationRef{t, id}
		if _, known := isHeld[c]; !known {
			held, err := s.isHeld(ctx, c)
			if err != nil {
				return false, err
			}
			isHeld[c] = held
		}
		if !isHeld[c] {
			return true, nil
		}
	}
	return len(ids) == 0, nil
}
