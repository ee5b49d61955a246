// Package callstate holds what a leader's calls share with its slow mode and its notifications.
// It is only in memory, and is no part of the API of package chat, which owns it.
package callstate

import (
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/expiring"
)

// PassTime is how long after a move its participants can get a pass, and how long that is valid.
const PassTime = time.Minute

// Member is a user in a conversation.
type Member struct {
	Conversation parley.ConversationID
	User         parley.UserID
}

// State is safe for concurrent use. The zero value is ready.
type State struct {
	// Unrung has the call for which a member's devices must not ring.
	Unrung expiring.Map[Member, parley.Seq]

	mu     sync.Mutex // orders the changes to passes
	passes expiring.Map[Member, pass]
}

// pass exempts one send from slow mode.
type pass struct {
	moved  parley.Seq
	stream parley.StreamID
	number parley.Number // 0 until it is used
	denied bool
}

// GrantPass lets a member send the card of a moved call's successor in spite of slow mode. A repeat does nothing.
func (s *State) GrantPass(m Member, moved parley.Seq, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p, _ := s.passes.Get(m, now); p.moved < moved {
		s.passes.Set(m, pass{moved: moved}, now, PassTime)
	}
}

// DenyPass keeps the member who has asked for a move from getting a pass for it.
func (s *State) DenyPass(m Member, moved parley.Seq, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passes.Set(m, pass{moved: moved, denied: true}, now, PassTime)
}

// UsePass reports whether a send is exempt. It gives the same answer for a resend.
func (s *State) UsePass(m Member, stream parley.StreamID, number parley.Number, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.passes.Get(m, now)
	if ok && p.number == 0 {
		p.stream, p.number = stream, number
		s.passes.Set(m, p, now, PassTime)
	}
	return ok && !p.denied && p.stream == stream && p.number == number
}
