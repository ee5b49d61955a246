package verify

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// Ban bans a user from a group or channel, or lifts the ban. It needs rules version 2.
type Ban struct {
	Conversation parley.ConversationID
	User         parley.UserID
	On           bool
}

const bansMax = 10_000

func (b *Ban) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, code := m.ofRules2(c, b.Conversation)
	switch {
	case code != parley.OK:
		return 0, code
	case conv.Kind == parley.Direct, b.On && conv.needs(b.User):
		return 0, parley.NotAllowed
	case !b.On:
		delete(conv.Banned, b.User)
	case len(conv.Banned) == bansMax && !conv.Banned[b.User]:
		return 0, parley.TooLarge
	default:
		conv.ban(b.User)
	}
	return 0, parley.OK
}

func (conv *Conversation) ban(u parley.UserID) {
	if conv.Banned == nil {
		conv.Banned = make(map[parley.UserID]bool)
	}
	conv.Banned[u] = true
}

func decodeBans(b []byte) ([]parley.UserID, error) {
	f := &fields{b: b[1:]}
	users := f.users()
	if len(users) > bansMax {
		return nil, fmt.Errorf("%d users, the limit is %d", len(users), bansMax)
	}
	for i := 1; i < len(users) && !f.short; i++ {
		if slices.Compare(users[i-1][:], users[i][:]) >= 0 {
			return nil, fmt.Errorf("user %v is out of order", users[i])
		}
	}
	return users, f.left(b)
}

// bans checks the conversation's list of bans and adds it to the model.
func (j *judge) bans() {
	x := j.take(companionID(isBans, j.id, [16]byte{}), isBans)
	if x == nil {
		return
	}
	if version := j.f.report.Model.RulesVersion(x.partition); j.conv.Kind == parley.Direct || version < rules2 {
		j.flaw("a %v conversation cannot have bans under rules version %d", j.conv.Kind, version)
	}
	users, err := decodeBans(x.row)
	if err != nil {
		j.flaw("invalid list of bans: %v", err)
		return
	}
	for _, u := range users {
		j.conv.ban(u)
	}
}
