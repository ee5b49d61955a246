package chat

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/callstate"
	"github.com/parleychat/parley/internal/rules"
)

// The sizes in bytes up to which a send can be the card of a call's successor.
const (
	callTextMax       = 32
	callSendMax       = 256
	callCiphertextMax = 1024
)

func init() {
	callstate.Of = func(service any) *callstate.State { return &service.(*Service).slow.calls }
	callstate.LastSend = func(service any, m callstate.Member) time.Time {
		x := &service.(*Service).slow
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.last(slowSender{conversation: m.Conversation, user: m.User}).at
	}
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
