package chat

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/callstate"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The sizes in bytes up to which a send can be the card of a call's successor.
const (
	callTextMax       = 32
	callSendMax       = 256
	callCiphertextMax = 1024
)

// CallState returns what the leader's calls share with slow mode and notifications.
func (s *Service) CallState() *callstate.State {
	return &s.slow.calls
}

// LastSlowSend returns when slow mode last counted a member's message, or the zero time.
func (s *Service) LastSlowSend(m callstate.Member) time.Time {
	s.slow.mu.Lock()
	defer s.slow.mu.Unlock()
	return s.slow.last(slowSender{conversation: m.Conversation, user: m.User}).at
}

// continuesCall reports whether a send is the one card with which a member may continue a call that has moved.
func (x *slowMode) continuesCall(m rules.Member, body []byte, now time.Time) bool {
	if m.Row.Kind() == parley.Channel {
		return false
	}
	from, stream, number, kind := rules.SendOf(body)
	extras, content, _ := rules.ContentOf(body)
	card := extras.Card
	extras.Card = ""
	fits := len(body) <= callSendMax && len(content) <= callTextMax && cardType(card) == "call"
	if m.Row.Encrypted() {
		fits = kind == parley.KindCiphertext && len(content) <= callCiphertextMax
	}
	sender := callstate.Member{Conversation: parley.ConversationID(body), User: from}
	return fits && extras.Empty() && x.calls.UsePass(sender, stream, number, now)
}
