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
	Until        int64 // from rules version 6 on; 0 for a ban without an end

	actor parley.UserID // zero for the backend
}

const (
	bansMax      = 10_000
	timedBansMax = 2000
)

func (b *Ban) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, code := m.ofRules2(c, b.Conversation)
	if code == parley.OK {
		code = b.staffRefusal(m, c, conv)
	}
	byStaff := !b.actor.IsZero()
	switch {
	case code != parley.Unsupported && byStaff && !m.allows(c, rules7):
		return 0, parley.BadRequest
	case code != parley.Unsupported && b.Until != 0 && (b.Until <= c.Time || !m.allows(c, rules6)):
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case conv.Kind == parley.Direct, b.On && conv.needs(b.User):
		return 0, parley.NotAllowed
	case b.On == conv.isBanned(b.User, c.Time) && (!b.On || (conv.banEnds[b.User] == b.Until && conv.staffBans[b.User] == byStaff)):
		return 0, parley.OK
	}
	var lapsed []parley.UserID
	for u := range conv.banEnds {
		if !conv.isBanned(u, c.Time) {
			lapsed = append(lapsed, u)
		}
	}
	ends := withEnd(conv.banEnds, b.User, b.Until, c.Time)
	if len(ends) > timedBansMax || (len(conv.Banned)-len(lapsed) == bansMax && !conv.isBanned(b.User, c.Time)) {
		return 0, parley.TooLarge
	}
	for _, u := range append(lapsed, b.User) {
		delete(conv.Banned, u)
	}
	conv.banEnds = ends
	if b.On {
		conv.ban(b.User)
		put(&conv.staffBans, b.User, byStaff)
	}
	return 0, parley.OK
}

func (conv *Conversation) isBanned(u parley.UserID, now int64) bool {
	end, timed := conv.banEnds[u]
	return conv.Banned[u] && (!timed || end > now)
}

func (conv *Conversation) ban(u parley.UserID) {
	if conv.Banned == nil {
		conv.Banned = make(map[parley.UserID]bool)
	}
	conv.Banned[u] = true
}

// bansRow is the banned users, and the ends of the bans that have one.
type bansRow struct {
	users []parley.UserID
	ends  map[parley.UserID]int64
	staff []byte // a bit for each user, or nil
}

func decodeBans(b []byte) (*bansRow, error) {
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
	r := &bansRow{users: users}
	if len(f.b) > 0 {
		v := f.tagged(2)
		r.ends, r.staff = f.userValues(v[1], timedBansMax), v[2]
		f.require(r.staff == nil || len(r.staff) == (len(users)+7)/8)
	}
	return r, f.left(b)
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
	r, err := decodeBans(x.row)
	if err != nil {
		j.flaw("invalid list of bans: %v", err)
		return
	}
	for i, u := range r.users {
		put(&j.conv.staffBans, u, r.staff != nil && r.staff[i/8]>>(i%8)&1 == 1)
		j.conv.ban(u)
	}
	j.conv.banEnds = r.ends
	for u := range r.ends {
		if version := j.f.report.Model.RulesVersion(x.partition); !j.conv.Banned[u] || version < rules6 {
			j.flaw("invalid end of the ban of %v (banned=%v, rules version %d)", u, j.conv.Banned[u], version)
		}
	}
}
